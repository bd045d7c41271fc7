// The elements of Snappy blocks (github.com/google/snappy/blob/main/format_description.txt):
// literals and copies. The length that precedes them is the caller's.

import { copyLiterals, copyMatch } from "./copies.js";
import { BAD_DISTANCE, OVERFLOW, RESUME_AT, TRUNCATED } from "./layout.js";
import { forgetPositions, MATCH_BYTES_MIN, matchLength, swapCandidate } from "./matches.js";
import { load8, load16, load32, store8, store16, store32 } from "./memory.js";

const LITERAL = 0;
const COPY_1 = 1;
const COPY_2 = 2;
const COPY_2_BYTES_MAX = 64;
const COPY_1_BYTES_MAX = 11;
const COPY_1_DISTANCE_MAX = 2047;
/** A literal's length up to here is in its tag. */
const SHORT_LITERAL = 60;
/** After 2^SKIP_SHIFT misses the search tries every second position, and so on. */
const SKIP_SHIFT = 5;
/** A block may be as large as the whole input, so it is read in parts. */
const PART_BYTES = 32 * 1024;

/** Compresses the bytes from `from` to `to`, at most 64 KiB. Returns the end of the elements. */
export function writeSnappyElements(from: number, to: number, output: number): number {
  forgetPositions();
  let end = output;
  let literalsAt = from;
  let misses = 1 << SKIP_SHIFT;
  for (let at = from + 1; at <= to - MATCH_BYTES_MIN;) {
    const word = load32(at);
    const candidate = swapCandidate(from, at, word);
    if (load32(candidate) !== word) {
      at += misses++ >> SKIP_SHIFT;
      continue;
    }
    const length = matchLength(at, candidate, to);
    end = writeLiteral(end, literalsAt, at - literalsAt);
    end = writeCopies(end, at - candidate, length);
    at += length;
    literalsAt = at;
    misses = 1 << SKIP_SHIFT;
  }
  return writeLiteral(end, literalsAt, to - literalsAt);
}

function writeLiteral(at: number, from: number, length: number): number {
  if (length === 0) {
    return at;
  }
  const last = length - 1;
  let end = at + 1;
  if (last < SHORT_LITERAL) {
    store8(at, (last << 2) | LITERAL);
  } else {
    const lengthBytes = last < 0x100 ? 1 : 2;
    store8(at, ((SHORT_LITERAL - 1 + lengthBytes) << 2) | LITERAL);
    store16(end, last);
    end += lengthBytes;
  }
  copyLiterals(end, from, length);
  return end + length;
}

function writeCopies(at: number, distance: number, total: number): number {
  let end = at;
  let rest = total;
  while (rest > COPY_2_BYTES_MAX) {
    // The last copy gets at least four bytes, which the short form can hold.
    const length = rest < COPY_2_BYTES_MAX + 4 ? COPY_2_BYTES_MAX - 4 : COPY_2_BYTES_MAX;
    end = writeCopy2(end, distance, length);
    rest -= length;
  }
  if (rest > COPY_1_BYTES_MAX || distance > COPY_1_DISTANCE_MAX) {
    return writeCopy2(end, distance, rest);
  }
  store8(end, ((distance >> 8) << 5) | ((rest - 4) << 2) | COPY_1);
  store8(end + 1, distance);
  return end + 2;
}

function writeCopy2(at: number, distance: number, length: number): number {
  store8(at, ((length - 1) << 2) | COPY_2);
  store16(at + 1, distance);
  return at + 3;
}

/**
 * Decompresses a part of the elements from `from` to `to` into the room from `output` to `limit`.
 * Copies may reach back to `history`. Returns the end of the content, or a failure, and stores the
 * address of the next element at `RESUME_AT`.
 */
export function readSnappyElements(
  from: number,
  to: number,
  history: number,
  output: number,
  limit: number,
): number {
  const pauseAt = to - from < PART_BYTES ? to : from + PART_BYTES;
  let at = from;
  let end = output;
  while (at < pauseAt) {
    const tag = load8(at++);
    let length = 0;
    if ((tag & 3) === LITERAL) {
      length = literalLength(tag, at);
      at += literalLengthBytes(tag);
      if (length <= 0 || length > to - at) {
        return TRUNCATED;
      }
      if (length > limit - end) {
        return OVERFLOW;
      }
      copyLiterals(end, at, length);
      at += length;
    } else {
      length = copyLength(tag);
      const distance = copyDistance(tag, at);
      // The three kinds of copies have distances of one, two and four bytes.
      at += 1 << ((tag & 3) - 1);
      if (distance <= 0 || distance > end - history) {
        return BAD_DISTANCE;
      }
      if (length > limit - end) {
        return OVERFLOW;
      }
      copyMatch(end, distance, length);
    }
    end += length;
  }
  store32(RESUME_AT, at);
  return at > to ? TRUNCATED : end;
}

/** Returns how many bytes behind a literal's tag hold its length. */
function literalLengthBytes(tag: number): number {
  return tag >> 2 < SHORT_LITERAL ? 0 : (tag >> 2) - SHORT_LITERAL + 1;
}

/** A length from 2^31 on wraps around to zero or less. */
function literalLength(tag: number, at: number): number {
  if (tag >> 2 < SHORT_LITERAL) {
    return 1 + (tag >> 2);
  }
  return (1 + (load32(at) & (-1 >>> (32 - 8 * literalLengthBytes(tag))))) | 0;
}

function copyLength(tag: number): number {
  return (tag & 3) === COPY_1 ? 4 + ((tag >> 2) & 7) : 1 + (tag >> 2);
}

/** A distance from 2^31 on is negative. */
function copyDistance(tag: number, at: number): number {
  if ((tag & 3) === COPY_1) {
    return ((tag >> 5) << 8) | load8(at);
  }
  return (tag & 3) === COPY_2 ? load16(at) : load32(at);
}
