// How much to ask one leader for at once. A large answer costs both sides hardly more work around
// its records than a small one; but it lies in the broker's memory until it has left, and what
// comes behind it waits. So a response may be as large as what comes within a moment, as the last
// full one showed: a reader that is fast gets much; one behind a slow network, or busy with what it
// has, little. Pure.

import { Budget } from "@millrace/runtime";

/** A response may always have this size. */
const LEAST_BYTES = 1024 * 1024;
/**
 * Beyond it V8 no longer finds the memory of what was read while that is young, which costs more
 * than is won.
 */
const MOST_BYTES = new Budget("consumer.response.bytes", 2 * 1024 * 1024);
/** A response may be as large as what arrives in this time. */
const MOMENT_MS = 100;
/** From one response to the next. */
const GROWTH_MAX = 2;

export class AnswerSize {
  readonly #leastBytes: number;
  readonly #mostBytes: number;
  #bytes: number;

  /** `maxBytes`: of any answer. */
  constructor(maxBytes: number) {
    this.#mostBytes = Math.min(MOST_BYTES.limit, maxBytes);
    this.#leastBytes = Math.min(LEAST_BYTES, this.#mostBytes);
    this.#bytes = this.#leastBytes;
  }

  /** For the partitions of a response together. */
  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Returns the share of each of `partitionCount` partitions. It is at least 1 MiB, because a few
   * partitions often hold all the data. All together have a bound of their own.
   */
  shareOf(partitionCount: number): number {
    return Math.max(this.#leastBytes, Math.floor(this.#bytes / partitionCount));
  }

  /**
   * A response came, `elapsedMs` after it was asked for. One that is far from full is ignored:
   * there was no more.
   */
  came(bytes: number, elapsedMs: number): void {
    if (bytes < this.#bytes / 2) {
      return;
    }
    const inAMoment = Math.floor((bytes * MOMENT_MS) / Math.max(1, elapsedMs));
    const allowed = Math.min(inAMoment, this.#bytes * GROWTH_MAX, this.#mostBytes);
    this.#bytes = Math.max(allowed, this.#leastBytes);
  }
}
