// One mirror's bandwidth limit on this broker.

import type { AbortSignalLike, Clock } from "@millrace/runtime";
import { hasSlept } from "../../../util/has-slept.js";

export class Throttle {
  readonly #clock: Clock;
  readonly #bytesPerMs: number;
  #dueMs = Number.NEGATIVE_INFINITY;

  /** @param bytesPerSecond 0: no limit */
  constructor(clock: Clock, bytesPerSecond: number) {
    this.#clock = clock;
    this.#bytesPerMs = bytesPerSecond === 0 ? Number.POSITIVE_INFINITY : bytesPerSecond / 1000;
  }

  /** The size of one transfer: a quarter of a second's bytes. */
  get transferBytes(): number {
    return Math.ceil(this.#bytesPerMs * 250);
  }

  /** Counts a transfer that began at `startedMs`, and waits until the next one may begin. */
  async pay(bytes: number, startedMs: number, signal: AbortSignalLike): Promise<void> {
    this.#dueMs = Math.max(this.#dueMs, startedMs) + bytes / this.#bytesPerMs;
    const delayMs = this.#dueMs - this.#clock.monotonicMs();
    if (delayMs > 0) {
      await hasSlept(this.#clock, Math.min(delayMs, 0x7fffffff), signal);
    }
  }
}
