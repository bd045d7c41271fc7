// How far a partition is behind the log that it follows.

/** A long poll takes half a second, so a complete partition is never known more recently. */
const CURRENT_MS = 1_500;

/** After this time without a response, the source may have any number of further records. */
const STALE_MS = 3_000;

export interface Lag {
  readonly lagRecords: number | null;
  readonly lagMs: number | null;
  /** `lagRecords` is from an earlier time, and so a lower bound. */
  readonly isStale?: true;
}

/** A former lag of 0 says nothing, and must not pass for a complete copy. */
export const staleLag = ({ lagMs, lagRecords }: Lag): Lag =>
  lagRecords ? { lagRecords, lagMs, isStale: true } : { lagRecords: null, lagMs };

export const unknownLag: Lag = { lagRecords: null, lagMs: null };

export class LagMeter {
  #lagRecords: number | null = null;
  #observedAtMs = 0;
  /** The last time at which the source had nothing that is missing now. */
  #completeAtMs: number | undefined;
  /** The source's end at an earlier time, which the partition has yet to reach. */
  #target: { readonly offset: number; readonly atMs: number } | undefined;

  observe(position: number, sourceEnd: number, nowMs: number): void {
    this.#lagRecords = Math.max(0, sourceEnd - position);
    this.#observedAtMs = nowMs;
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
    const lag = { lagRecords: this.#lagRecords, lagMs: sinceMs < 0 ? null : isCurrent ? 0 : lagMs };
    return nowMs - this.#observedAtMs < STALE_MS ? lag : staleLag(lag);
  }
}
