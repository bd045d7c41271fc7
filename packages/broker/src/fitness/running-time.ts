// A clock that stops while the process does not run. An operation's callback waits for the
// event loop too, and on an overloaded machine that wait would be blamed on the disk.
//
// It notices a pause by a timer that comes late. That timer runs only after `watchFor`, so a broker
// whose disk is quick pays nothing.

import type { Clock } from "@millrace/runtime";

const TICK_MS = 50;
/** A longer time between two readings is a pause of the process. */
const GAP_MS_MAX = 2 * TICK_MS;

export class RunningTime {
  readonly #clock: Pick<Clock, "monotonicMs" | "setTimer">;
  #pausedMs = 0;
  #readAtMs = 0;
  #watchedUntilMs = 0;
  #isTicking = false;

  constructor(clock: Pick<Clock, "monotonicMs" | "setTimer">) {
    this.#clock = clock;
  }

  nowMs(): number {
    const nowMs = this.#clock.monotonicMs();
    if (this.#isTicking) {
      this.#pausedMs += Math.max(0, nowMs - this.#readAtMs - GAP_MS_MAX);
      this.#readAtMs = nowMs;
    }
    return nowMs - this.#pausedMs;
  }

  /** Says that the time since the last reading was spent in a call that blocks, and is no pause. */
  countBlocked(): void {
    if (this.#isTicking) {
      this.#readAtMs = this.#clock.monotonicMs();
    }
  }

  /** Leaves out the pauses of the coming period. */
  watchFor(durationMs: number): void {
    this.#watchedUntilMs = this.nowMs() + durationMs;
    if (!this.#isTicking) {
      this.#readAtMs = this.#clock.monotonicMs();
      this.#tick();
    }
  }

  #tick(): void {
    this.#isTicking = this.nowMs() < this.#watchedUntilMs;
    if (this.#isTicking) {
      this.#clock.setTimer(TICK_MS, () => this.#tick());
    }
  }
}
