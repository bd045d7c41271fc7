// This node learns of a change some milliseconds after the controller has made it. Before it
// reports an unknown topic, it makes sure that its metadata is current.

import type { ClusterMetadata } from "@millrace/controller";
import { readBarrier } from "@millrace/controller/internal";
import type { Clock } from "@millrace/runtime";
import { within } from "../within.js";

/** Without the controller the response is what this node knows. */
const WAIT_MS_MAX = 1_000;

export class FreshMetadata {
  readonly #clock: Clock;
  readonly #controller: ClusterMetadata;
  #running: Promise<void> | undefined;
  /** The request for callers that arrived while the current one was in flight. */
  #next: Promise<void> | undefined;

  constructor(clock: Clock, controller: ClusterMetadata) {
    this.#clock = clock;
    this.#controller = controller;
  }

  /**
   * Resolves when this node's image holds everything that was committed before the call; after a
   * second also without.
   */
  whenCurrent(): Promise<void> {
    if (this.#running === undefined) {
      return this.#ask();
    }
    this.#next ??= this.#running.then(() => {
      this.#next = undefined;
      return this.#ask();
    });
    return this.#next;
  }

  #ask(): Promise<void> {
    const running = within(this.#clock, WAIT_MS_MAX, readBarrier(this.#controller)).then(
      () => this.#answered(),
      () => this.#answered(),
    );
    this.#running = running;
    return running;
  }

  #answered(): void {
    this.#running = undefined;
  }
}
