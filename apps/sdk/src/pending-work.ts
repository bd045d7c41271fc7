// Work that must end before producers close: schema look-ups, behind which records wait, and appends to keys.

import { Closing } from "@millrace/client-core";
import type { CloseOptions } from "@millrace/client-producer";
import type { Clock } from "@millrace/runtime";

export class PendingWork {
  readonly #clock: Clock;
  readonly #pending = new Set<Promise<void>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isIdle(): boolean {
    return this.#pending.size === 0;
  }

  /** `work` must not reject. */
  add(work: Promise<void>): void {
    this.#pending.add(work);
    void work.then(() => this.#pending.delete(work));
  }

  /** Resolves when the present work has ended. */
  async ended(): Promise<void> {
    await Promise.all(this.#pending);
  }

  /** Waits within the time limit of a `close`, and returns its deadline for the next step. */
  async beforeClose(options: CloseOptions): Promise<CloseOptions> {
    const closing = new Closing(this.#clock, "writer").begin(options);
    await closing.wait(this.ended());
    return closing;
  }
}
