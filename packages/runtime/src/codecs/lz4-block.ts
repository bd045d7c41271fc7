// LZ4 blocks (github.com/lz4/lz4/blob/dev/doc/lz4_Block_format.md): sequences of a token, literals,
// and a match of at least 4 bytes at most 65,535 back. Decompression has two passes. The first
// checks and adds up all lengths, so that malformed or oversized input allocates nothing. The
// second copies.

import { ByteCopier } from "./byte-copier.js";
import { malformed } from "./codec-errors.js";
import { writeUint16 } from "./little-endian.js";
import { MatchFinder } from "./match-finder.js";

const MATCH_BYTES_MIN = 4;
/** The last five bytes are literals. */
const LAST_LITERALS = 5;
/** The last match begins at least twelve bytes before the end. */
const MATCH_LIMIT = 12;
const NIBBLE_MAX = 15;
const SKIP_SHIFT = 6;

/** Bytes at `from` to before `to` of `input`. */
export interface Range {
  readonly from: number;
  readonly to: number;
}

/** Returns the maximum compressed size of a block of `length` bytes. */
export const lz4BlockBound = (length: number): number => length + Math.ceil(length / 255) + 16;

/**
 * Compresses at most 64 KiB into `output` at `at`, which has `lz4BlockBound` bytes left. Returns
 * the end of the block.
 */
export function writeLz4Block(block: Uint8Array, output: Uint8Array, at: number): number {
  const finder = new MatchFinder(block, SKIP_SHIFT);
  const copier = new ByteCopier(block, output);
  let end = at;
  for (let literalsAt = 0; ; ) {
    const matchAt = finder.find(literalsAt, block.length - MATCH_LIMIT);
    const literals = (matchAt < 0 ? block.length : matchAt) - literalsAt;
    const extra =
      matchAt < 0 ? 0 : finder.lengthAt(matchAt, block.length - LAST_LITERALS) - MATCH_BYTES_MIN;
    output[end] = (Math.min(NIBBLE_MAX, literals) << 4) | Math.min(NIBBLE_MAX, extra);
    end = writeLength(output, end + 1, literals);
    copier.literals(literalsAt, end, literals);
    end += literals;
    if (matchAt < 0) {
      return end;
    }
    writeUint16(output, end, finder.distance);
    end = writeLength(output, end + 2, extra);
    literalsAt = matchAt + MATCH_BYTES_MIN + extra;
  }
}

/** Writes the part of a length that its nibble does not hold. */
function writeLength(output: Uint8Array, at: number, length: number): number {
  if (length < NIBBLE_MAX) {
    return at;
  }
  let end = at;
  let rest = length - NIBBLE_MAX;
  for (; rest >= 255; rest -= 255) {
    output[end++] = 255;
  }
  output[end++] = rest;
  return end;
}

/** Returns a length whose nibble is full. It continues in the bytes from `at`. */
function readLongLength(input: Uint8Array, at: number, to: number): number {
  let length = NIBBLE_MAX;
  for (let next = at; next < to; next++) {
    const byte = input[next] as number;
    length += byte;
    if (byte < 255) {
      return length;
    }
  }
  throw malformed("a length of an LZ4 block runs past its end");
}

/** Returns the number of bytes that `readLongLength` took for a length. */
const longLengthBytes = (length: number): number => 1 + (((length - NIBBLE_MAX) / 255) | 0);

/**
 * Returns the decompressed size of a block. It checks that every literal is present, and that no
 * match reaches more than `history` bytes before the block.
 * @throws ComputeError `MALFORMED`
 */
export function measureLz4Block(input: Uint8Array, { from, to }: Range, history: number): number {
  let length = 0;
  for (let at = from; at < to; ) {
    const token = input[at++] as number;
    let literals = token >>> 4;
    if (literals === NIBBLE_MAX) {
      literals = readLongLength(input, at, to);
      at += longLengthBytes(literals);
    }
    at += literals;
    length += literals;
    if (at === to) {
      return length;
    }
    if (at + 2 > to) {
      throw malformed("a sequence of an LZ4 block runs past its end");
    }
    const distance = (input[at] as number) | ((input[at + 1] as number) << 8);
    at += 2;
    if (distance === 0 || distance > history + length) {
      throw malformed("a match of an LZ4 block has no distance, or reaches back too far");
    }
    let extra = token & NIBBLE_MAX;
    if (extra === NIBBLE_MAX) {
      extra = readLongLength(input, at, to);
      at += longLengthBytes(extra);
    }
    length += MATCH_BYTES_MIN + extra;
  }
  throw malformed("an LZ4 block is empty, or ends with a match");
}

/** Decompresses a block that `measureLz4Block` accepted. Returns the end of its output. */
export function readLz4Block(
  input: Uint8Array,
  { from, to }: Range,
  output: Uint8Array,
  outputAt: number,
): number {
  const copier = new ByteCopier(input, output);
  let end = outputAt;
  for (let at = from; ; ) {
    const token = input[at++] as number;
    let literals = token >>> 4;
    if (literals === NIBBLE_MAX) {
      literals = readLongLength(input, at, to);
      at += longLengthBytes(literals);
    }
    copier.literals(at, end, literals);
    at += literals;
    end += literals;
    if (at >= to) {
      return end;
    }
    const distance = (input[at] as number) | ((input[at + 1] as number) << 8);
    at += 2;
    let extra = token & NIBBLE_MAX;
    if (extra === NIBBLE_MAX) {
      extra = readLongLength(input, at, to);
      at += longLengthBytes(extra);
    }
    copier.match(distance, end, MATCH_BYTES_MIN + extra);
    end += MATCH_BYTES_MIN + extra;
  }
}
