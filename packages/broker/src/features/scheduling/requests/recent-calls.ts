// The latest calls that have changed the schedule, by their ids. A call that is repeated after a lost
// response must not have its effect again. Each leader learns the calls from their records in the log.

import type { Offset } from "@millrace/protocol";
import type { Clock } from "@millrace/runtime";

/** A checkpoint passes on only the calls of this time, because each costs the next leader a read. */
const PASSED_ON_MS = 600_000;

interface Call<Result> {
  readonly result: Result;
  readonly offset: Offset;
  readonly readAtMs: number;
}

export class RecentCalls<Result> {
  readonly #clock: Clock;
  readonly #rememberedMin: number;
  #newer = new Map<string, Call<Result>>();
  #older = new Map<string, Call<Result>>();

  constructor(clock: Clock, rememberedMin: number) {
    this.#clock = clock;
    this.#rememberedMin = rememberedMin;
  }

  /** @param offset the record that shows the call */
  add(callId: string, offset: Offset, result: Result): void {
    this.#newer.set(callId, { result, offset, readAtMs: this.#clock.monotonicMs() });
    if (this.#newer.size >= this.#rememberedMin) {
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

  /** Returns the offsets of the records that the next leader must read. */
  offsets(): Offset[] {
    const sinceMs = this.#clock.monotonicMs() - PASSED_ON_MS;
    return [...this.#older.values(), ...this.#newer.values()]
      .filter(({ readAtMs }) => readAtMs > sinceMs)
      .map(({ offset }) => offset);
  }
}
