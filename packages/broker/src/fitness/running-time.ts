// A clock that stops while the process does not run. An operation's callback waits for the
// event loop too, and on an overloaded machine that wait would be blamed on the disk.
//
// It notices a pause by a timer that comes late. That timer is coarse while operations are pending,
// and fine after a slow one. An idle broker has none.

import type { Clock, Timer } from "@millrace/runtime";

const FINE_TICK_MS = 50;
/** Up to one tick of a pause still counts, which must not make an operation slow. */
const COARSE_TICK_MS = 250;
/** A timer may be this late without a pause of the process. */
const LATENESS_MS_MAX = 50;

export class RunningTime {
  readonly #clock: Pick<Clock, "monotonicMs" | "setTimer">;
  readonly #isBusy: () => boolean;
  #pausedMs = 0;
  #readAtMs = 0;
  #watchedUntilMs = 0;
  #tickMs = COARSE_TICK_MS;
  #timer: Timer | undefined;

  constructor(clock: Pick<Clock, "monotonicMs" | "setTimer">, isBusy: () => boolean) {
    this.#isBusy = isBusy;
    this.#clock = clock;
  }

  nowMs(): number {
    const nowMs = this.#clock.monotonicMs();
    if (this.#timer !== undefined) {
      this.#pausedMs += Math.max(0, nowMs - this.#readAtMs - this.#tickMs - LATENESS_MS_MAX);
      this.#readAtMs = nowMs;
    }
    return nowMs - this.#pausedMs;
  }

  /** Says that the time since the last reading was spent in a call that blocks, and is no pause. */
  countBlocked(): void {
    if (this.#timer !== undefined) {
      this.#readAtMs = this.#clock.monotonicMs();
    }
  }

  /** Leaves out long pauses, for as long as `isBusy` holds. Call it whenever that may have changed. */
  watchWhileBusy(): void {
    if (this.#timer === undefined) {
      this.#tick();
    } else if (this.#tickMs === COARSE_TICK_MS && !this.#isBusy()) {
      this.#timer.cancel();
      this.#timer = undefined;
    }
  }

  /** Leaves out even the short pauses of the coming period. */
  watchFor(durationMs: number): void {
    this.#watchedUntilMs = this.nowMs() + durationMs;
    this.#timer?.cancel();
    this.#tick();
  }

  #tick(): void {
    const isFine = this.nowMs() < this.#watchedUntilMs;
    this.#readAtMs = this.#clock.monotonicMs();
    this.#tickMs = isFine ? FINE_TICK_MS : COARSE_TICK_MS;
    this.#timer =
      isFine || this.#isBusy() ? this.#clock.setTimer(this.#tickMs, () => this.#tick()) : undefined;
  }
}
