// This node learns of a change some milliseconds after the controller has made it. Before it
// reports an unknown topic, it makes sure that its metadata is current.

import type { ClusterMetadata } from "@millrace/controller";
import { readBarrier } from "@millrace/controller";
import { MillraceError } from "@millrace/protocol";
import type { Clock } from "@millrace/runtime";
import { SharedRun } from "@millrace/runtime";
import { within } from "../util/within.js";

/** Without the controller the response is what this node knows. */
const WAIT_MS_MAX = 1_000;
/** Longer, because the request fails afterwards, and a slow link would fail each retry too. */
const TOPIC_WAIT_MS_MAX = 5_000;

export class FreshMetadata {
  readonly #clock: Clock;
  readonly #barrier: SharedRun<boolean>;
  readonly #topicBarrier: SharedRun<unknown>;

  constructor(clock: Clock, controller: ClusterMetadata) {
    this.#clock = clock;
    this.#barrier = new SharedRun(() => this.#succeedsWithin(WAIT_MS_MAX, readBarrier(controller)));
    this.#topicBarrier = new SharedRun(() =>
      within(clock, TOPIC_WAIT_MS_MAX, readBarrier(controller)),
    );
  }

  /**
   * Resolves when this node's image holds everything that was committed before the call; after a
   * second also without.
   */
  async whenCurrent(): Promise<void> {
    await this.confirm();
  }

  /** As {@link whenCurrent}. Resolves to false if the controller has not responded. */
  confirm(): Promise<boolean> {
    return this.#barrier.run();
  }

  /**
   * Catches up if the image lacks a topic. Afterwards a topic that it still lacks does not exist.
   * @throws MillraceError `LEADER_NOT_AVAILABLE`, which clients retry, if that remains unknown
   */
  async resolveTopic(isMissing: () => boolean): Promise<void> {
    const isCurrent =
      !isMissing() || (await this.#succeedsWithin(TOPIC_WAIT_MS_MAX, this.#topicBarrier.run()));
    if (!isCurrent && isMissing()) {
      throw new MillraceError(
        "LEADER_NOT_AVAILABLE",
        "this broker does not know the topic, and the controller has not said whether it exists",
      );
    }
  }

  #succeedsWithin(ms: number, work: Promise<unknown>): Promise<boolean> {
    return within(this.#clock, ms, work).then(
      () => true,
      () => false,
    );
  }
}
