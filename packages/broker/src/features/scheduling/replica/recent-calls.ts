// The latest calls that have changed the delay log, by their ids. A call that is repeated after a lost
// response must not have its effect again. Each leader learns the calls from their records in the log.

import type { Offset, TimestampMs } from "@millrace/protocol";
import { type RecordPlace, TOMBSTONE_RETENTION_MS } from "../log/delay-log.js";

interface Call<Result> extends RecordPlace {
  readonly result: Result;
}

export class RecentCalls<Result> {
  readonly #rememberedMin: number;
  #newer = new Map<string, Call<Result>>();
  #older = new Map<string, Call<Result>>();

  constructor(rememberedMin: number) {
    this.#rememberedMin = rememberedMin;
  }

  add(callId: string, { offset, timestamp }: RecordPlace, result: Result): void {
    if (this.#newer.set(callId, { offset, timestamp, result }).size >= this.#rememberedMin) {
      this.#older = this.#newer;
      this.#newer = new Map();
    }
  }

  has(callId: string): boolean {
    return this.#newer.has(callId) || this.#older.has(callId);
  }

  resultOf(callId: string): Result | undefined {
    return (this.#newer.get(callId) ?? this.#older.get(callId))?.result;
  }

  /** Returns the offsets of the calls that the next leader must read, unless compaction may remove them. */
  offsetsAt(nowMs: TimestampMs): Offset[] {
    return [...this.#older.values(), ...this.#newer.values()]
      .slice(-this.#rememberedMin)
      .filter(({ timestamp }) => nowMs - timestamp < TOMBSTONE_RETENTION_MS)
      .map(({ offset }) => offset);
  }
}
