// Snappy blocks (github.com/google/snappy/blob/main/format_description.txt): the length as a
// varint, then literals and copies. The declared length is checked against what the input can give
// before anything is allocated.

import { ByteCopier } from "./byte-copier.js";
import { malformed } from "./codec-errors.js";
import { readUint16, readUint32, writeUint16 } from "./little-endian.js";
import { MatchFinder } from "./match-finder.js";
import type { Steps } from "./steps.js";

const LITERAL = 0;
const COPY_1 = 1;
const COPY_2 = 2;
const COPY_2_BYTES_MAX = 64;
const COPY_1_BYTES_MAX = 11;
const COPY_1_DISTANCE_MAX = 2047;
/** A literal's length up to here is in its tag. */
const SHORT_LITERAL = 60;
/** Three bytes give at most 64. */
const EXPANSION_MAX = 22;
const SKIP_SHIFT = 5;
/** A block may be as large as the whole input, so it is read in parts. */
const PART_BYTES = 32 * 1024;

/** Returns the maximum compressed size of a block of `length` bytes. */
export const snappyBlockBound = (length: number): number => 32 + length + Math.ceil(length / 6);

/**
 * Compresses at most 64 KiB into `output` at `at`, which has `snappyBlockBound` bytes left; returns
 * the end.
 */
export function writeSnappyBlock(bytes: Uint8Array, output: Uint8Array, at: number): number {
  const finder = new MatchFinder(bytes, SKIP_SHIFT);
  const copier = new ByteCopier(bytes, output);
  let end = writeVarint(output, at, bytes.length);
  for (let literalsAt = 0; ; ) {
    const matchAt = finder.find(literalsAt, bytes.length - 4);
    const literals = (matchAt < 0 ? bytes.length : matchAt) - literalsAt;
    if (literals > 0) {
      end = writeLiteralTag(output, end, literals);
      copier.literals(literalsAt, end, literals);
      end += literals;
    }
    if (matchAt < 0) {
      return end;
    }
    const length = finder.lengthAt(matchAt, bytes.length);
    end = writeCopies(output, end, finder.distance, length);
    literalsAt = matchAt + length;
  }
}

function writeVarint(output: Uint8Array, at: number, value: number): number {
  let end = at;
  let rest = value;
  for (; rest >= 0x80; rest >>>= 7) {
    output[end++] = (rest & 0x7f) | 0x80;
  }
  output[end++] = rest;
  return end;
}

function writeLiteralTag(output: Uint8Array, at: number, length: number): number {
  const last = length - 1;
  if (last < SHORT_LITERAL) {
    output[at] = (last << 2) | LITERAL;
    return at + 1;
  }
  if (last < 0x100) {
    output[at] = (SHORT_LITERAL << 2) | LITERAL;
    output[at + 1] = last;
    return at + 2;
  }
  output[at] = ((SHORT_LITERAL + 1) << 2) | LITERAL;
  writeUint16(output, at + 1, last);
  return at + 3;
}

function writeCopies(output: Uint8Array, at: number, distance: number, total: number): number {
  let end = at;
  let rest = total;
  while (rest > 0) {
    if (rest >= 4 && rest <= COPY_1_BYTES_MAX && distance <= COPY_1_DISTANCE_MAX) {
      output[end] = ((distance >>> 8) << 5) | ((rest - 4) << 2) | COPY_1;
      output[end + 1] = distance;
      return end + 2;
    }
    // The last copy gets at least four bytes, which the short form can hold.
    const length =
      rest > COPY_2_BYTES_MAX && rest < COPY_2_BYTES_MAX + 4
        ? SHORT_LITERAL
        : Math.min(COPY_2_BYTES_MAX, rest);
    output[end] = ((length - 1) << 2) | COPY_2;
    writeUint16(output, end + 1, distance);
    end += 3;
    rest -= length;
  }
  return end;
}

/**
 * The length that a block declares, if its bytes can give so much.
 * @throws ComputeError `MALFORMED`
 */
export function snappyBlockLength(block: Uint8Array): number {
  const { length, contentAt } = readPreamble(block);
  if (length > (block.length - contentAt) * EXPANSION_MAX) {
    throw malformed("a Snappy block declares more than it can give");
  }
  return length;
}

function readPreamble(block: Uint8Array): { length: number; contentAt: number } {
  let length = 0;
  for (let index = 0; index < 5; index++) {
    const byte = block[index];
    if (byte === undefined) {
      break;
    }
    length += (byte & 0x7f) * 2 ** (7 * index);
    if (byte < 0x80) {
      return { length, contentAt: index + 1 };
    }
  }
  throw malformed("a Snappy block without a length");
}

/**
 * Decompresses `block` into `output`, which has exactly the room that the block declares.
 * @throws ComputeError `MALFORMED`
 */
export function* readSnappyBlock(block: Uint8Array, output: Uint8Array): Steps<void> {
  const place = { at: readPreamble(block).contentAt, end: 0 };
  while (place.at < block.length) {
    readPart(block, output, place);
    yield;
  }
  assertFits(place.end === output.length);
}

/** Reads from `at` on and writes from `end` on; moves both. */
function readPart(block: Uint8Array, output: Uint8Array, place: { at: number; end: number }): void {
  const copier = new ByteCopier(block, output);
  let { at, end } = place;
  const pauseAt = Math.min(block.length, at + PART_BYTES);
  while (at < pauseAt) {
    const tag = block[at++] ?? 0;
    const kind = tag & 3;
    if (kind === LITERAL) {
      const lengthBytes = Math.max(0, (tag >>> 2) - SHORT_LITERAL + 1);
      const length = 1 + (lengthBytes === 0 ? tag >>> 2 : readLength(block, at, lengthBytes));
      at += lengthBytes;
      assertFits(at + length <= block.length && end + length <= output.length);
      copier.literals(at, end, length);
      at += length;
      end += length;
      continue;
    }
    const length = kind === COPY_1 ? 4 + ((tag >>> 2) & 7) : 1 + (tag >>> 2);
    const distance = readDistance(block, at, tag);
    at += kind === COPY_1 ? 1 : kind === COPY_2 ? 2 : 4;
    assertFits(
      at <= block.length && distance > 0 && distance <= end && end + length <= output.length,
    );
    copier.match(distance, end, length);
    end += length;
  }
  place.at = at;
  place.end = end;
}

function readLength(block: Uint8Array, at: number, lengthBytes: number): number {
  return readUint32(block, at) % 2 ** (8 * lengthBytes);
}

function readDistance(block: Uint8Array, at: number, tag: number): number {
  switch (tag & 3) {
    case COPY_1:
      return ((tag >>> 5) << 8) | (block[at] ?? 0);
    case COPY_2:
      return readUint16(block, at);
    default:
      return readUint32(block, at);
  }
}

function assertFits(fits: boolean): void {
  if (!fits) {
    throw malformed("a literal or a copy of a Snappy block does not fit");
  }
}
