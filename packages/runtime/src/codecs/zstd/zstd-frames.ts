// The outside of zstd frames (RFC 8878, section 3.1): where each ends, its declared size, and how
// much its blocks can give. Block headers are walked, contents are not looked at: enough to take no
// more memory than a frame can fill.

import { malformed } from "../codec-errors.js";
import { readUint16, readUint32 } from "../little-endian.js";

const MAGIC = 0xfd2fb528;
const SKIPPABLE_MAGIC = 0x184d2a50;
/** The maximum size of a block, compressed or not. */
export const BLOCK_BYTES_MAX = 128 * 1024;
export const RUN = 1;
const RESERVED = 3;

export interface ZstdFrame {
  readonly bytes: Uint8Array;
  /** As declared in the header; undefined when it is not. */
  readonly contentBytes: number | undefined;
  /** No more than this can come out. */
  readonly contentBytesMax: number;
  /** As declared in the header; 0 when the window is the whole content. */
  readonly windowBytes: number;
  /** The first block's header. */
  readonly blocksAt: number;
  /** The lower half of the content's xxHash64; undefined when the frame has none. */
  readonly checksum: number | undefined;
}

/**
 * The frames of `input`, one after the other; skippable ones are left out.
 * @throws ComputeError `MALFORMED`
 */
export function* zstdFrames(input: Uint8Array): Iterable<ZstdFrame> {
  let at = 0;
  do {
    const magic = at + 8 <= input.length ? readUint32(input, at) : 0;
    if ((magic & 0xfffffff0) === SKIPPABLE_MAGIC) {
      at += 8 + readUint32(input, at + 4);
      continue;
    }
    if (magic !== MAGIC) {
      throw malformed("not a zstd frame");
    }
    const frame = readFrame(input, at);
    at += frame.bytes.length;
    yield frame;
  } while (at < input.length);
}

/**
 * Returns the frame that `input` consists of, or undefined if it holds more or none.
 * @throws ComputeError `MALFORMED` when the first frame is truncated
 */
export function soleZstdFrame(input: Uint8Array): ZstdFrame | undefined {
  const [first] = zstdFrames(input);
  return first?.bytes.length === input.length ? first : undefined;
}

function readFrame(input: Uint8Array, at: number): ZstdFrame {
  const descriptor = input[at + 4] ?? 0;
  const isSingleSegment = (descriptor & 0x20) !== 0;
  const sizeCode = descriptor >>> 6;
  const sizeBytes = sizeCode === 0 ? Number(isSingleSegment) : 1 << sizeCode;
  if ((descriptor & 0x08) !== 0 || (descriptor & 0x03) !== 0) {
    throw malformed("a zstd frame with a reserved bit, or with a dictionary");
  }
  const sizeAt = at + (isSingleSegment ? 5 : 6);
  const windowBytes = isSingleSegment ? 0 : windowSize(input[at + 5] ?? 0);
  // A block may not exceed the frame's window.
  const blockBytesMax = isSingleSegment ? BLOCK_BYTES_MAX : Math.min(BLOCK_BYTES_MAX, windowBytes);
  let blockAt = sizeAt + sizeBytes;
  let contentBytesMax = 0;
  for (let isLast = false; !isLast;) {
    if (blockAt + 3 > input.length) {
      throw malformed("a zstd frame ends too early");
    }
    const { isLast: endsFrame, kind, size, takes } = readBlockHeader(input, blockAt);
    if (kind === RESERVED || size > blockBytesMax) {
      throw malformed("a block of a zstd frame is larger than it may be");
    }
    isLast = endsFrame;
    blockAt += 3 + takes;
    contentBytesMax += kind <= RUN ? size : BLOCK_BYTES_MAX;
  }
  const end = blockAt + ((descriptor & 0x04) === 0 ? 0 : 4);
  if (end > input.length) {
    throw malformed("a zstd frame ends too early");
  }
  return {
    bytes: input.subarray(at, end),
    contentBytes: sizeBytes === 0 ? undefined : readSize(input, sizeAt, sizeBytes),
    contentBytesMax,
    windowBytes,
    blocksAt: sizeAt + sizeBytes - at,
    checksum: end === blockAt ? undefined : readUint32(input, blockAt),
  };
}

function windowSize(windowDescriptor: number): number {
  const base = 2 ** (10 + (windowDescriptor >>> 3));
  return base + (base / 8) * (windowDescriptor & 7);
}

export interface BlockHeader {
  readonly isLast: boolean;
  /** 0: as it is; `RUN`; 2: compressed. */
  readonly kind: number;
  /** The decompressed size of a run, or else the size of the block's content. */
  readonly size: number;
  /** Bytes behind the three of the header. */
  readonly takes: number;
}

export function readBlockHeader(input: Uint8Array, at: number): BlockHeader {
  const header = readUint16(input, at) | ((input[at + 2] ?? 0) << 16);
  const kind = (header >>> 1) & 3;
  const size = header >>> 3;
  return { isLast: (header & 1) !== 0, kind, size, takes: kind === RUN ? 1 : size };
}

function readSize(input: Uint8Array, at: number, sizeBytes: number): number {
  switch (sizeBytes) {
    case 1:
      return input[at] ?? 0;
    case 2:
      return readUint16(input, at) + 256;
    case 4:
      return readUint32(input, at);
    default:
      return readUint32(input, at) + readUint32(input, at + 4) * 2 ** 32;
  }
}
