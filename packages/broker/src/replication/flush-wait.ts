// After a small response a follower syncs before it fetches again. The fetch then carries the
// flushed offsets, which saves a report and its response, and the leader gathers records meanwhile.

import type { Clock, Timer } from "@millrace/runtime";
import { YoungSet } from "@millrace/runtime";
import type { Log } from "@millrace/storage";

/** One slow log delays the acknowledgements of the others by at most this long. */
const WAIT_MS_MAX = 10;

type Offsets = Pick<Log, "flushedOffset" | "logEndOffset">;

export class FlushWait {
  readonly #clock: Pick<Clock, "setTimer">;
  readonly #unflushed = new YoungSet<Offsets>();
  #wait: { readonly timer: Timer; readonly resolve: () => void } | undefined;

  constructor(clock: Pick<Clock, "setTimer">) {
    this.#clock = clock;
  }

  get isWaiting(): boolean {
    return this.#wait !== undefined;
  }

  /** Adds a log to the next wait, unless it is flushed. */
  add(log: Offsets): void {
    if (log.flushedOffset < log.logEndOffset) {
      this.#unflushed.add(log);
    }
  }

  /** Resolves when the added logs are flushed, or the time is over. Undefined: they are flushed. */
  wait(): Promise<void> | undefined {
    if (this.#unflushed.size === 0) {
      return undefined;
    }
    return new Promise((resolve) => {
      this.#wait = { resolve, timer: this.#clock.setTimer(WAIT_MS_MAX, () => this.#end()) };
    });
  }

  /** Call it when the offsets of a log have moved. */
  moved(log: Offsets): void {
    const isDone = log.flushedOffset >= log.logEndOffset && this.#unflushed.delete(log);
    if (isDone && this.#unflushed.size === 0) {
      this.#end();
    }
  }

  #end(): void {
    this.#unflushed.clear();
    this.#wait?.timer.cancel();
    this.#wait?.resolve();
    this.#wait = undefined;
  }
}
