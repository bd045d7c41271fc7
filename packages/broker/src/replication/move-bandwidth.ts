// One direction of a broker's bandwidth for moving replicas: a token bucket with a queue.

import type { Clock, Timer } from "@millrace/runtime";

/** A turn reserves one partition's largest response, so that many moves cannot start at once. */
const TURN_BYTES = 1024 * 1024;
/** Unused bandwidth is kept for this long. A changed rate takes effect within the same time. */
const WINDOW_MS = 100;

type BandwidthClock = Pick<Clock, "monotonicMs" | "setTimer">;

export class MoveBandwidth {
  totalBytes = 0;
  /** No turn is given meanwhile. */
  isPaused = false;
  readonly #clock: BandwidthClock;
  readonly #bytesPerSecond: () => number;
  /** In the order of their arrival. */
  readonly #waiting = new Set<() => void>();
  #balanceBytes = 0;
  #refilledAtMs: number;
  #timer: Timer | undefined;

  constructor(clock: BandwidthClock, bytesPerSecond: () => number) {
    this.#clock = clock;
    this.#bytesPerSecond = bytesPerSecond;
    this.#refilledAtMs = clock.monotonicMs();
  }

  get waitingCount(): number {
    return this.#waiting.size;
  }

  /** Returns true for an immediate turn, and otherwise calls `onTurn` later. */
  takeTurn(onTurn: () => void): boolean {
    if (this.#waiting.size === 0 && this.#reserve()) {
      return true;
    }
    this.#waiting.add(onTurn);
    this.#schedule();
    return false;
  }

  withdraw(onTurn: () => void): void {
    this.#waiting.delete(onTurn);
    this.#schedule();
  }

  /** Counts transferred bytes, in place of their turn's reservation. */
  charge(bytes: number, { hadTurn }: { readonly hadTurn: boolean }): void {
    this.#refill();
    this.totalBytes += bytes;
    this.#balanceBytes += (hadTurn ? TURN_BYTES : 0) - bytes;
    this.#schedule();
  }

  #reserve(): boolean {
    this.#refill();
    if (this.isPaused || this.#balanceBytes < 0) {
      return false;
    }
    this.#balanceBytes -= TURN_BYTES;
    return true;
  }

  #refill(): void {
    const nowMs = this.#clock.monotonicMs();
    const bytesPerMs = this.#bytesPerSecond() / 1000;
    const earned = (nowMs - this.#refilledAtMs) * bytesPerMs;
    this.#balanceBytes = Math.min(this.#balanceBytes + earned, WINDOW_MS * bytesPerMs);
    this.#refilledAtMs = nowMs;
  }

  #schedule(): void {
    this.#timer?.cancel();
    if (this.#waiting.size > 0) {
      this.#refill();
      const debtMs = Math.ceil((-this.#balanceBytes * 1000) / this.#bytesPerSecond());
      const delayMs = this.isPaused ? WINDOW_MS : Math.max(0, Math.min(debtMs, WINDOW_MS));
      this.#timer = this.#clock.setTimer(delayMs, () => this.#giveTurns());
    }
  }

  #giveTurns(): void {
    for (const onTurn of this.#waiting) {
      if (!this.#reserve()) {
        break;
      }
      this.#waiting.delete(onTurn);
      onTurn();
    }
    this.#schedule();
  }
}
