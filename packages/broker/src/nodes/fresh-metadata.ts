// This node learns of a change some milliseconds after the controller has made it. Before it
// reports an unknown topic, it makes sure that its metadata is current.

import type { ClusterMetadata } from "@millrace/controller";
import { readBarrier } from "@millrace/controller/internal";
import type { Clock } from "@millrace/runtime";
import { within } from "../util/within.js";

/** Without the controller the response is what this node knows. */
const WAIT_MS_MAX = 1_000;

export class FreshMetadata {
  readonly #clock: Clock;
  readonly #controller: ClusterMetadata;
  #running: Promise<boolean> | undefined;
  /** The request for callers that arrived while the current one was in flight. */
  #next: Promise<boolean> | undefined;

  constructor(clock: Clock, controller: ClusterMetadata) {
    this.#clock = clock;
    this.#controller = controller;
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
    if (this.#running === undefined) {
      return this.#ask();
    }
    this.#next ??= this.#running.then(() => {
      this.#next = undefined;
      return this.#ask();
    });
    return this.#next;
  }

  #ask(): Promise<boolean> {
    const running = within(this.#clock, WAIT_MS_MAX, readBarrier(this.#controller)).then(
      () => this.#end(true),
      () => this.#end(false),
    );
    this.#running = running;
    return running;
  }

  #end(isConfirmed: boolean): boolean {
    this.#running = undefined;
    return isConfirmed;
  }
}
