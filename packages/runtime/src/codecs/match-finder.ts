// The greedy match search that LZ4 and Snappy share: a hash table of the last position of each
// four-byte word.

import { viewOf } from "./byte-copier.js";

const HASH_BITS = 13;
const HASH_FACTOR = 0x9e3779b1 | 0;
const WORD_BYTES = 4;

/** Compression is synchronous, so all finders share one table. */
const positions = new Uint16Array(1 << HASH_BITS);

/** Searches one block of at most 64 KiB, so that a position fits into 16 bits. */
export class MatchFinder {
  /** The distance from the last match back to its earlier occurrence. */
  distance = 0;
  readonly #view: DataView;
  readonly #skipShift: number;

  /** @param skipShift after 2^skipShift misses the search tries every second position, and so on */
  constructor(block: Uint8Array, skipShift: number) {
    this.#view = viewOf(block);
    this.#skipShift = skipShift;
    positions.fill(0);
  }

  /** Returns the position of the next match from `from` to `last`, or -1. */
  find(from: number, last: number): number {
    const view = this.#view;
    const skipShift = this.#skipShift;
    let misses = 1 << skipShift;
    for (let at = from; at <= last; at += misses++ >> skipShift) {
      const word = view.getInt32(at, true);
      const slot = Math.imul(word, HASH_FACTOR) >>> (32 - HASH_BITS);
      const candidate = positions[slot] as number;
      positions[slot] = at;
      if (candidate < at && view.getInt32(candidate, true) === word) {
        this.distance = at - candidate;
        return at;
      }
    }
    return -1;
  }

  /** Returns the length of the match that `find` found at `at`. The match ends by `end`. */
  lengthAt(at: number, end: number): number {
    const view = this.#view;
    const { distance } = this;
    let next = at + WORD_BYTES;
    for (; next + WORD_BYTES <= end; next += WORD_BYTES) {
      const difference = view.getInt32(next, true) ^ view.getInt32(next - distance, true);
      if (difference !== 0) {
        const equalBits = 31 - Math.clz32(difference & -difference);
        return next - at + (equalBits >> 3);
      }
    }
    while (next < end && view.getUint8(next) === view.getUint8(next - distance)) {
      next++;
    }
    return next - at;
  }
}
