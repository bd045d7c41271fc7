// The head of a CBOR item (RFC 8949, section 3): its type, and an argument, which is a number or
// the length of what follows.

import {
  readInt16,
  readInt64,
  readUint32,
  writeInt16,
  writeInt32,
  writeInt64,
} from "../bytes/big-endian.js";

export const UNSIGNED = 0;
/** -1 minus its argument. */
export const NEGATIVE = 1;
export const BYTES = 2;
export const TEXT = 3;
export const ARRAY = 4;
export const MAP = 5;
export const TAG = 6;

/** The whole item of -1, which stands for "none" in many fields. */
export const MINUS_ONE = 0x20;
export const FALSE = 0xf4;
export const TRUE = 0xf5;
export const NULL = 0xf6;

export const HEAD_BYTES_MAX = 9;

/** Returns the minimum size of the head of an item with this argument. */
export function headSize(argument: number): number {
  if (argument < 24) {
    return 1;
  }
  if (argument < 0x100) {
    return 2;
  }
  if (argument < 0x10000) {
    return 3;
  }
  return argument < 2 ** 32 ? 5 : 9;
}

/**
 * Writes it in the fewest bytes and returns the position behind it. `argument` is a safe integer
 * from 0 on.
 */
export function writeHead(bytes: Uint8Array, at: number, type: number, argument: number): number {
  const first = type << 5;
  if (argument < 24) {
    bytes[at] = first | argument;
    return at + 1;
  }
  if (argument < 0x100) {
    bytes[at] = first | 24;
    bytes[at + 1] = argument;
    return at + 2;
  }
  if (argument < 0x10000) {
    bytes[at] = first | 25;
    writeInt16(bytes, at + 1, argument);
    return at + 3;
  }
  if (argument < 2 ** 32) {
    bytes[at] = first | 26;
    writeInt32(bytes, at + 1, argument);
    return at + 5;
  }
  bytes[at] = first | 27;
  writeInt64(bytes, at + 1, argument);
  return at + 9;
}

/**
 * Bytes of the argument behind an initial byte; `information` is the byte's lower five bits, at
 * most 27.
 */
export const argumentSize = (information: number): number =>
  information < 24 ? 0 : 1 << (information - 24);

/**
 * The argument whose bytes begin at `at`. Beyond 2^53-1 it reads as something else than a safe
 * integer from 0 on.
 */
export function readArgument(bytes: Uint8Array, at: number, information: number): number {
  switch (information) {
    case 24:
      return bytes[at] as number;
    case 25:
      return readInt16(bytes, at) & 0xffff;
    case 26:
      return readUint32(bytes, at);
    case 27:
      return readInt64(bytes, at);
    default:
      return information;
  }
}
