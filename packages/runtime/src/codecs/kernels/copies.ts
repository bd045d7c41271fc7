// The copies of the LZ77 codecs. Most are short, so they move whole strides and write past their
// end, where later copies overwrite the excess. The caller checks the ranges.

import { copy, copy16, load8, store8 } from "./memory.js";

const STRIDE_BYTES = 16;
/** Above this length the engine's own copy is faster than a loop. */
const LOOP_BYTES_MAX = 256;

/** Copies bytes that lie at least a stride before `to`, or in another region. */
function copyStrides(to: number, from: number, length: number): void {
  for (let done = 0; done < length; done += STRIDE_BYTES) {
    copy16(to + done, from + done);
  }
}

/** Copies between the input and the output. */
export function copyLiterals(to: number, from: number, length: number): void {
  if (length <= STRIDE_BYTES) {
    copy16(to, from);
  } else if (length <= LOOP_BYTES_MAX) {
    copyStrides(to, from, length);
  } else {
    copy(to, from, length);
  }
}

/** Repeats the output from `distance` bytes back. A match may overlap itself. */
export function copyMatch(to: number, distance: number, length: number): void {
  const from = to - distance;
  if (distance >= STRIDE_BYTES && length <= 2 * STRIDE_BYTES) {
    // A second stride costs less than a mispredicted branch.
    copy16(to, from);
    copy16(to + STRIDE_BYTES, from + STRIDE_BYTES);
  } else if (distance >= STRIDE_BYTES && length <= LOOP_BYTES_MAX) {
    copyStrides(to, from, length);
  } else if (length <= 2 * STRIDE_BYTES) {
    for (let done = 0; done < length; done++) {
      store8(to + done, load8(from + done));
    }
  } else {
    // Each round doubles the repeated pattern.
    for (let done = 0; done < length; done += distance + done) {
      const rest = length - done;
      copy(to + done, from, rest < distance + done ? rest : distance + done);
    }
  }
}
