// The greedy match search that LZ4 and Snappy share: a hash table of the last position of any
// five bytes. A block has at most 64 KiB, so that a position fits into 16 bits.

import { TABLE_AT, TABLE_BITS, TABLE_BYTES } from "./layout.js";
import { clear, equalBytes, load8, load16, multiply, store16 } from "./memory.js";

export const MATCH_BYTES_MIN = 4;
/** Two of xxHash's primes, as signed numbers. */
const WORD_FACTOR = -0x61c8864f;
const BYTE_FACTOR = 0x27d4eb2f;
const COMPARED_BYTES = 16;

/** Starts the search in another block. */
export function forgetPositions(): void {
  clear(TABLE_AT, TABLE_BYTES);
}

/** Notes `at`, where `word` lies, and returns the last address in the block with the same hash. */
export function swapCandidate(block: number, at: number, word: number): number {
  // With a fifth byte the matches are fewer and longer: faster both ways, and mostly smaller.
  const hash = multiply(word, WORD_FACTOR) ^ multiply(load8(at + 4), BYTE_FACTOR);
  const slot = TABLE_AT + ((hash >>> (32 - TABLE_BITS)) << 1);
  const candidate = block + load16(slot);
  store16(slot, at - block);
  return candidate;
}

/** Returns the length of a match whose first word is known to be equal. It ends by `end`. */
export function matchLength(at: number, candidate: number, end: number): number {
  const most = end - at;
  let length = MATCH_BYTES_MIN;
  let equal = COMPARED_BYTES;
  while (equal === COMPARED_BYTES && length < most) {
    equal = equalBytes(at + length, candidate + length);
    length += equal;
  }
  return length < most ? length : most;
}
