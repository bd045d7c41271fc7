// How far a partition is behind the log that it follows.

/** A long poll takes half a second, so a complete partition is never known more recently. */
const CURRENT_MS = 1_500;

export interface Lag {
  readonly lagRecords: number | null;
  readonly lagMs: number | null;
}

export const unknownLag: Lag = { lagRecords: null, lagMs: null };

export class LagMeter {
  #lagRecords: number | null = null;
  /** The last time at which the source had nothing that is missing now. */
  #completeAtMs: number | undefined;
  /** The source's end at an earlier time, which the partition has yet to reach. */
  #target: { readonly offset: number; readonly atMs: number } | undefined;

  observe(position: number, sourceEnd: number, nowMs: number): void {
    this.#lagRecords = Math.max(0, sourceEnd - position);
    if (position >= sourceEnd) {
      this.#completeAtMs = nowMs;
      this.#target = undefined;
    } else if (this.#target === undefined || position >= this.#target.offset) {
      this.#completeAtMs = this.#target?.atMs ?? this.#completeAtMs;
      this.#target = { offset: sourceEnd, atMs: nowMs };
    }
  }

  /** @param newestTimestamp of the copied records, or -1: it counts until a better time is known */
  read(nowMs: number, newestTimestamp: number): Lag {
    const sinceMs = this.#completeAtMs ?? newestTimestamp;
    const lagMs = Math.max(0, Math.round(nowMs - sinceMs));
    const isCurrent = this.#lagRecords === 0 && lagMs < CURRENT_MS;
    return { lagRecords: this.#lagRecords, lagMs: sinceMs < 0 ? null : isCurrent ? 0 : lagMs };
  }
}
