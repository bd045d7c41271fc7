// The greedy match search that LZ4 and Snappy share: a hash table of the last position of each
// four-byte word. A block has at most 64 KiB, so that a position fits into 16 bits.

import { TABLE_AT, TABLE_BITS, TABLE_BYTES } from "./layout.js";
import { clear, equalBytes, load16, multiply, store16 } from "./memory.js";

export const MATCH_BYTES_MIN = 4;
/** 2^32 divided by the golden ratio, as a signed number. */
const HASH_FACTOR = -0x61c8864f;

/** Starts the search in another block. */
export function forgetPositions(): void {
  clear(TABLE_AT, TABLE_BYTES);
}

/** Notes the word at `at`, and returns the last address in the block with the same hash. */
export function swapCandidate(block: number, at: number, word: number): number {
  const slot = TABLE_AT + ((multiply(word, HASH_FACTOR) >>> (32 - TABLE_BITS)) << 1);
  const candidate = block + load16(slot);
  store16(slot, at - block);
  return candidate;
}

/** Returns the length of a match whose first word is known to be equal. It ends by `end`. */
export function matchLength(at: number, candidate: number, end: number): number {
  const most = end - at;
  let length = MATCH_BYTES_MIN;
  let equal = 8;
  while (equal === 8 && length < most) {
    equal = equalBytes(at + length, candidate + length);
    length += equal;
  }
  return length < most ? length : most;
}
