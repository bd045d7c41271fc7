// LZ4 blocks (github.com/lz4/lz4/blob/dev/doc/lz4_Block_format.md): sequences of a token, literals,
// and a match of at least 4 bytes at most 65,535 back.

import { copyLiterals, copyMatch } from "./copies.js";
import { BAD_DISTANCE, OVERFLOW, TRUNCATED } from "./layout.js";
import { forgetPositions, MATCH_BYTES_MIN, matchLength, swapCandidate } from "./matches.js";
import { load8, load16, load32, store8, store16 } from "./memory.js";

/** The last five bytes are literals. */
const LAST_LITERALS = 5;
/** The last match begins at least twelve bytes before the end. */
const MATCH_LIMIT = 12;
const NIBBLE_MAX = 15;
/** After 2^SKIP_SHIFT misses the search tries every second position, and so on. */
const SKIP_SHIFT = 6;

/** Compresses the bytes from `from` to `to`, at most 64 KiB. Returns the end of the block. */
export function writeLz4Block(from: number, to: number, output: number): number {
  forgetPositions();
  let end = output;
  let literalsAt = from;
  let misses = 1 << SKIP_SHIFT;
  for (let at = from + 1; at <= to - MATCH_LIMIT;) {
    const word = load32(at);
    const candidate = swapCandidate(from, at, word);
    if (load32(candidate) !== word) {
      at += misses++ >> SKIP_SHIFT;
      continue;
    }
    const length = matchLength(at, candidate, to - LAST_LITERALS);
    end = writeLiterals(end, literalsAt, at - literalsAt, length - MATCH_BYTES_MIN);
    store16(end, at - candidate);
    end = writeLength(end + 2, length - MATCH_BYTES_MIN);
    at += length;
    literalsAt = at;
    misses = 1 << SKIP_SHIFT;
  }
  return writeLiterals(end, literalsAt, to - literalsAt, 0);
}

function nibbleOf(length: number): number {
  return length < NIBBLE_MAX ? length : NIBBLE_MAX;
}

/** Writes a sequence's token and its literals. */
function writeLiterals(at: number, from: number, length: number, matchExtra: number): number {
  store8(at, (nibbleOf(length) << 4) | nibbleOf(matchExtra));
  const end = writeLength(at + 1, length);
  copyLiterals(end, from, length);
  return end + length;
}

/** Writes the part of a length that its nibble does not hold. */
function writeLength(at: number, length: number): number {
  if (length < NIBBLE_MAX) {
    return at;
  }
  let end = at;
  let rest = length - NIBBLE_MAX;
  for (; rest >= 255; rest -= 255) {
    store8(end++, 255);
  }
  store8(end, rest);
  return end + 1;
}

/**
 * Decompresses the block from `from` to `to`, at most 4 MiB, into the room from `output` to
 * `limit`. Matches may reach back to `history`. Returns the end of the content, or a failure.
 */
export function readLz4Block(
  from: number,
  to: number,
  history: number,
  output: number,
  limit: number,
): number {
  let end = output;
  for (let at = from; at < to;) {
    const token = load8(at++);
    let literals = token >> 4;
    if (literals === NIBBLE_MAX) {
      const last = lastLengthByte(at, to);
      literals += 255 * (last - at) + load8(last);
      at = last + 1;
    }
    if (literals > to - at) {
      return TRUNCATED;
    }
    if (literals > limit - end) {
      return OVERFLOW;
    }
    copyLiterals(end, at, literals);
    at += literals;
    end += literals;
    if (at === to) {
      return end;
    }
    const distance = load16(at);
    at += 2;
    let length = MATCH_BYTES_MIN + (token & NIBBLE_MAX);
    // Long matches are common and irregular, so one further byte of length takes no branch.
    const lengthBytes = ((token & NIBBLE_MAX) + 1) >> 4;
    const extra = load8(at) & -lengthBytes;
    if (extra < 255) {
      length += extra;
      at += lengthBytes;
    } else {
      const last = lastLengthByte(at, to);
      length += 255 * (last - at) + load8(last);
      at = last + 1;
    }
    if (distance === 0 || distance > end - history) {
      return BAD_DISTANCE;
    }
    if (length > limit - end) {
      return OVERFLOW;
    }
    copyMatch(end, distance, length);
    end += length;
  }
  // The last sequence of a block has no match.
  return TRUNCATED;
}

/** Returns the address of the byte that ends a long length; `to` or more if the block has none. */
function lastLengthByte(from: number, to: number): number {
  let at = from;
  while (load8(at) === 255 && at < to) {
    at++;
  }
  return at;
}
