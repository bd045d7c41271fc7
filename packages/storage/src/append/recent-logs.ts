// Tells whether many logs commit one after the other. Keyed records at a moderate rate do that: no
// two logs wait together, yet a sync of each one's own file would also write its inode.

const PERIOD_MS = 50;

export class RecentLogs {
  readonly #few: number;
  /** The logs that committed in the current period; at most one more than `few`. */
  readonly #logs = new Set<object>();
  #periodEndMs = Number.NEGATIVE_INFINITY;
  #manyUntilMs = Number.NEGATIVE_INFINITY;

  constructor(few: number) {
    this.#few = few;
  }

  /** Returns whether more than `few` logs committed in this period or the one before. */
  areMany(nowMs: number): boolean {
    return nowMs < this.#manyUntilMs;
  }

  add(log: object, nowMs: number): void {
    if (nowMs >= this.#periodEndMs) {
      this.#logs.clear();
      this.#periodEndMs = nowMs + PERIOD_MS;
    }
    if (this.#logs.size <= this.#few && this.#logs.add(log).size > this.#few) {
      this.#manyUntilMs = this.#periodEndMs + PERIOD_MS;
    }
  }
}
