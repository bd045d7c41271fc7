// The token buckets of `limitPerKey`, by the hash of their key. Pure: times come in as arguments.
// Only a bucket that is not full takes memory.

import type { QueueSettingValues } from "@millrace/controller";
import { capacityOf, tokensPerMsOf } from "../settings/token-bucket.js";

export class KeyBuckets {
  readonly #capacity: number;
  readonly #intervalMs: number;
  /** The time of the first token in a bucket that has no entry. */
  readonly #firstAtMs: number;
  /** The times from which the buckets have a token. The older map is dropped when all of its buckets are full. */
  #readyAtMs = new Map<number, number>();
  #older = new Map<number, number>();
  #rotatedAtMs = Number.NEGATIVE_INFINITY;

  /** @param emptyAtMs the last time at which another leader, or another limit, may have started a job */
  constructor(limit: NonNullable<QueueSettingValues["limitPerKey"]>, emptyAtMs: number) {
    this.#capacity = capacityOf(limit);
    this.#intervalMs = 1 / tokensPerMsOf(limit);
    this.#firstAtMs = emptyAtMs + this.#intervalMs;
  }

  /** Returns the time from which the key has a token. */
  readyAtMs(keyHash: number): number {
    return this.#readyAtMs.get(keyHash) ?? this.#older.get(keyHash) ?? this.#firstAtMs;
  }

  tokensOf(keyHash: number, nowMs: number): number {
    const sinceMs = nowMs - this.readyAtMs(keyHash);
    return sinceMs < 0 ? 0 : Math.min(this.#capacity, 1 + Math.floor(sinceMs / this.#intervalMs));
  }

  take(keyHash: number, nowMs: number): void {
    const fullFromMs = nowMs - (this.#capacity - 1) * this.#intervalMs;
    const readyAtMs = Math.max(this.readyAtMs(keyHash), fullFromMs) + this.#intervalMs;
    if (nowMs - this.#rotatedAtMs >= this.#capacity * this.#intervalMs) {
      [this.#older, this.#readyAtMs, this.#rotatedAtMs] = [this.#readyAtMs, new Map(), nowMs];
    }
    this.#readyAtMs.set(keyHash, readyAtMs);
  }
}
