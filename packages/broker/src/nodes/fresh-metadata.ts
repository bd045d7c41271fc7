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
  readonly #barrier: SharedRun<boolean>;
  readonly #topicBarrier: SharedRun<boolean>;

  constructor(clock: Clock, controller: ClusterMetadata) {
    const barrierWithin = (ms: number): SharedRun<boolean> =>
      new SharedRun(() =>
        within(clock, ms, readBarrier(controller)).then(
          () => true,
          () => false,
        ),
      );
    this.#barrier = barrierWithin(WAIT_MS_MAX);
    this.#topicBarrier = barrierWithin(TOPIC_WAIT_MS_MAX);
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
   * Resolves when the image has a topic, or when the topic is known not to exist.
   * @throws MillraceError `LEADER_NOT_AVAILABLE`, which clients retry, if neither is true in time
   */
  async resolveTopic(isMissing: () => boolean): Promise<void> {
    if (isMissing() && !(await this.#topicBarrier.run()) && isMissing()) {
      throw new MillraceError(
        "LEADER_NOT_AVAILABLE",
        "this broker does not know the topic, and the controller has not said whether it exists",
      );
    }
  }
}
