// LZ4 blocks (github.com/lz4/lz4/blob/dev/doc/lz4_Block_format.md): sequences of a token, literals,
// and a match of at least 4 bytes at most 65,535 back.

import { ByteCopier, viewOf } from "./byte-copier.js";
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

/** Decompression copies this many bytes at a time, and so writes past the end of a short copy. */
export const STRIDE_BYTES = 16;

/** The bytes from `from` to before `to`. */
export interface Range {
  readonly from: number;
  readonly to: number;
}

/** The room for a block's content. The output has `STRIDE_BYTES` more behind it. */
export interface Room extends Range {
  /** The first byte that a match may refer to. */
  readonly history: number;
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

/** Copies word by word, so that a match may read what the same stride has written. */
function copyStride(source: DataView, from: number, target: DataView, at: number): void {
  target.setInt32(at, source.getInt32(from, true), true);
  target.setInt32(at + 4, source.getInt32(from + 4, true), true);
  target.setInt32(at + 8, source.getInt32(from + 8, true), true);
  target.setInt32(at + 12, source.getInt32(from + 12, true), true);
}

/**
 * Decompresses a block, and returns the end of its content in the output. Most literals and matches
 * take one stride; `ByteCopier` takes the others.
 * @throws ComputeError `MALFORMED`
 */
export function readLz4Block(
  input: Uint8Array,
  { from, to }: Range,
  output: Uint8Array,
  { from: outputAt, to: limit, history }: Room,
): number {
  const copier = new ByteCopier(input, output);
  const source = viewOf(input);
  const target = viewOf(output);
  let end = outputAt;
  for (let at = from; at < to; ) {
    const token = input[at++] as number;
    let literals = token >>> 4;
    if (literals === NIBBLE_MAX) {
      literals = readLongLength(input, at, to);
      at += longLengthBytes(literals);
    }
    if (literals <= STRIDE_BYTES && at + STRIDE_BYTES <= to && end + STRIDE_BYTES <= limit) {
      copyStride(source, at, target, end);
    } else if (at + literals <= to && end + literals <= limit) {
      copier.literals(at, end, literals);
    } else {
      throw malformed("the literals of an LZ4 block do not fit");
    }
    at += literals;
    end += literals;
    if (at === to) {
      return end;
    }
    if (at + 2 > to) {
      throw malformed("a sequence of an LZ4 block runs past its end");
    }
    const distance = source.getUint16(at, true);
    at += 2;
    let extra = token & NIBBLE_MAX;
    if (extra === NIBBLE_MAX) {
      extra = readLongLength(input, at, to);
      at += longLengthBytes(extra);
    }
    const length = MATCH_BYTES_MIN + extra;
    if (distance === 0 || end - distance < history || end + length > limit) {
      throw malformed(
        "a match of an LZ4 block has no distance, reaches back too far or is too long",
      );
    }
    if (distance >= MATCH_BYTES_MIN && length <= 4 * STRIDE_BYTES) {
      for (let next = end; next < end + length; next += STRIDE_BYTES) {
        copyStride(target, next - distance, target, next);
      }
    } else {
      copier.match(distance, end, length);
    }
    end += length;
  }
  throw malformed("an LZ4 block is empty, or ends with a match");
}
