// Counts the ids within a window, for the broker's limit. They expire in the order of their arrival. Pure.

import type { TimestampMs } from "@millrace/protocol";

export class IdCount {
  total = 0;
  readonly #periodMs: number;
  /** The ids that expire together, oldest first. */
  readonly #periods: { count: number; readonly untilMs: TimestampMs }[] = [];

  /** @param periodMs the time by which an id may be counted for too long */
  constructor(periodMs: number) {
    this.#periodMs = periodMs;
  }

  add(count: number, timeMs: TimestampMs): void {
    this.total += count;
    const last = this.#periods.at(-1);
    if (last !== undefined && timeMs <= last.untilMs) {
      last.count += count;
    } else {
      this.#periods.push({ count, untilMs: timeMs + this.#periodMs });
    }
  }

  /** Returns the number of ids that have expired. */
  expire(beforeMs: TimestampMs): number {
    const kept = this.#periods.findIndex(({ untilMs }) => untilMs >= beforeMs);
    const expired = this.#periods.splice(0, kept < 0 ? this.#periods.length : kept);
    const count = expired.reduce((sum, period) => sum + period.count, 0);
    this.total -= count;
    return count;
  }
}
