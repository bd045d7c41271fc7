// Shortens a message without changing its CRC-32C, by XOR alone. The CRC is a remainder, so adding
// a multiple of its polynomial changes nothing. One multiple has only six terms:
// x^209 + x^144 + x^54 + x^39 + x^14 + 1. Squaring keeps a polynomial over GF(2) as sparse, so the
// same holds with x^32 in place of x. A word can therefore be removed from the front of the message
// by adding it to the words that lie 65, 155, 170, 195 and 209 words further on.

import { clear, copy, xor16 } from "./memory.js";

const WORD_BYTES = 4;
const STRIDE_BYTES = 16;
/** The remainder of a message: 209 words, rounded up to whole strides. */
export const FOLDED_BYTES = 848;

/** Adds to the stride at `to` what the earlier words pass on to the stride at `at`. */
function gather(to: number, at: number): void {
  xor16(
    to,
    at - 209 * WORD_BYTES,
    at - 195 * WORD_BYTES,
    at - 170 * WORD_BYTES,
    at - 155 * WORD_BYTES,
    at - 65 * WORD_BYTES,
  );
}

/**
 * Folds the message from `from` to `to`, and overwrites it. Its length is a multiple of 16 and at
 * least `FOLDED_BYTES`, and as many zeros precede it. Returns the end of the result at `output`.
 */
export function foldCrc32c(from: number, to: number, output: number): number {
  const restAt = to - FOLDED_BYTES;
  for (let at = from; at < restAt; at += STRIDE_BYTES) {
    gather(at, at);
  }
  // The words that remain pass nothing on.
  copy(output, restAt, FOLDED_BYTES);
  clear(restAt, FOLDED_BYTES);
  for (let done = 0; done < FOLDED_BYTES; done += STRIDE_BYTES) {
    gather(output + done, restAt + done);
  }
  return output + FOLDED_BYTES;
}
