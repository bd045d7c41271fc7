// A reader's share of the event loop. Buffered records reach users' code in microtasks, so a backlog
// would keep timers and sockets waiting: the application's own, and the reader's heartbeats, renewals
// and acknowledgements. A reader therefore gets one slice of time in each turn of the event loop.
//
// A slice begins with the first record of a turn, so a reader that keeps up never waits. Turns pass
// by `Clock.defer` and not by timers, which hidden browser tabs throttle.

import type { Clock } from "@millrace/runtime";

const SLICE_MS = 4;
/** One `defer` can come before the timers. After work this long, the reader waits for a second one. */
const LONG_MS = 50;
/** Reading the clock costs as much as a trivial record, so such records share a reading. */
const TRIVIAL_MS = 0.1;
const UNTIMED_STEPS_MAX = 7;

export class TimeSlicer {
  readonly #clock: Pick<Clock, "defer" | "monotonicMs">;
  #sliceStartMs = 0;
  #lastReadMs = 0;
  /** The steps between two readings of the clock, and how many of them are left. */
  #untimedSteps = 0;
  #untimedLeft = 0;
  /** `long`: the slice has lasted for `LONG_MS`. `ending`: it waits for its second `defer`. */
  #slice: "ending" | "long" | "none" | "open" = "none";
  readonly #waiters: (() => void)[] = [];

  constructor(clock: Pick<Clock, "defer" | "monotonicMs">) {
    this.#clock = clock;
  }

  /** The latest step of users' code began within a slice from this time, which costs no reading. */
  get sliceStartMs(): number {
    return this.#sliceStartMs;
  }

  /** Call it before each step of users' code. If it returns true, await `next()` first. */
  isSpent(): boolean {
    if (this.#untimedLeft > 0) {
      this.#untimedLeft -= 1;
      return false;
    }
    const nowMs = this.#clock.monotonicMs();
    const isSpent = this.isSpentAt(nowMs);
    const isTrivial = !isSpent && nowMs - this.#lastReadMs < TRIVIAL_MS;
    this.#lastReadMs = nowMs;
    this.#untimedSteps = isTrivial ? Math.min(this.#untimedSteps + 1, UNTIMED_STEPS_MAX) : 0;
    this.#untimedLeft = this.#untimedSteps;
    return isSpent;
  }

  /** The exact form of `isSpent`, for steps that are never trivial. */
  isSpentNow(): boolean {
    return this.isSpentAt(this.#clock.monotonicMs());
  }

  /** The exact form of `isSpent`, for a caller that has read the monotonic clock anyway. */
  isSpentAt(nowMs: number): boolean {
    if (this.#slice === "none") {
      this.#slice = "open";
      this.#sliceStartMs = nowMs;
      this.#clock.defer(this.#endSlice);
    }
    const usedMs = nowMs - this.#sliceStartMs;
    if (usedMs >= LONG_MS && this.#slice === "open") {
      this.#slice = "long";
    }
    return usedMs >= SLICE_MS;
  }

  /** Whether the slice that was open at `sinceMs` still has time, so no turn has passed since. */
  lasts(sinceMs: number, nowMs: number): boolean {
    const startMs = this.#sliceStartMs;
    return this.#slice === "open" && startMs <= sinceMs && nowMs - startMs < SLICE_MS;
  }

  /** Resolves when the spent slice has ended, and other work has had its turn. */
  next(): Promise<void> {
    return new Promise((resolve) => this.#waiters.push(resolve));
  }

  readonly #endSlice = (): void => {
    if (this.#slice === "long") {
      this.#slice = "ending";
      this.#clock.defer(this.#endSlice);
      return;
    }
    this.#slice = "none";
    this.#untimedLeft = 0;
    while (this.#waiters.length > 0) {
      this.#waiters.shift()?.();
    }
  };
}
