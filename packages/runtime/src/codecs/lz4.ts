// LZ4 frames (github.com/lz4/lz4/blob/dev/doc/lz4_Frame_format.md) as Kafka's magic-2 batches hold
// them: written with independent blocks of 64 KiB and no checksum but the header's, which leaves
// out the magic number (KIP-57). Read with everything the format has, except dictionaries.

import type { PooledBuffer } from "../pools/buffer-pool.js";
import { kernelFailure, malformed, tooLarge } from "./codec-errors.js";
import { readUint32, writeUint32 } from "./little-endian.js";
import type { Steps } from "./steps.js";
import type { Room, Workspace, Workspaces } from "./workspaces.js";
import { Xxh32, xxh32 } from "./xxh32.js";

const MAGIC = 0x184d2204;
const VERSION_BITS = 0x40;
const VERSION_MASK = 0xc0;
export const INDEPENDENT = 0x20;
const BLOCK_CHECKSUM = 0x10;
const CONTENT_SIZE = 0x08;
const CONTENT_CHECKSUM = 0x04;
const DICTIONARY = 0x01;
/** The block descriptor of 64 KiB; 5 is 256 KiB, 6 is 1 MiB, 7 is 4 MiB. */
const BLOCK_64_KIB = 4 << 4;
export const BLOCK_BYTES: number = 64 * 1024;
/** The maximum compressed size of such a block. */
export const BLOCK_BOUND: number = BLOCK_BYTES + Math.ceil(BLOCK_BYTES / 255) + 16;
const HEADER_BYTES = 7;
/** In a block's size: the block is not compressed. */
const RAW = 0x80000000;
/** One byte of a block adds at most this to a length. */
const EXPANSION_MAX = 255;

/** Writes one frame. */
export function writeLz4(workspaces: Workspaces, bytes: Uint8Array): Steps<PooledBuffer> {
  const outputBytes = HEADER_BYTES + Math.ceil(bytes.length / BLOCK_BYTES) * (4 + BLOCK_BOUND) + 4;
  return workspaces.run({ inputBytes: BLOCK_BYTES, outputBytes }, (workspace) =>
    writeFrame(workspace, bytes),
  );
}

function* writeFrame(workspace: Workspace, bytes: Uint8Array): Steps<number> {
  const { bytes: memory, kernels, inputAt, outputAt } = workspace;
  let at = writeHeader(memory, outputAt);
  for (const block of blocksOf(bytes)) {
    const size = kernels.writeLz4Block(inputAt, workspace.load(block), at + 4) - at - 4;
    at = finishBlock(memory, at, block, size);
    yield;
  }
  writeUint32(memory, at, 0);
  return at + 4;
}

/** Returns the input of each block of a frame. */
export function blocksOf(bytes: Uint8Array): Uint8Array[] {
  return Array.from({ length: Math.ceil(bytes.length / BLOCK_BYTES) }, (_, index) =>
    bytes.subarray(index * BLOCK_BYTES, (index + 1) * BLOCK_BYTES),
  );
}

/** Returns the frame of `blocksOf`'s blocks, which were compressed elsewhere. */
export function frameOf(
  blocks: readonly Uint8Array[],
  compressed: readonly Uint8Array[],
): Uint8Array {
  const frame = new Uint8Array(
    compressed.reduce((sum, { length }) => sum + 4 + length, HEADER_BYTES + 4),
  );
  let at = writeHeader(frame, 0);
  for (const [index, output] of compressed.entries()) {
    frame.set(output, at + 4);
    at = finishBlock(frame, at, blocks[index] as Uint8Array, output.length);
  }
  writeUint32(frame, at, 0);
  return frame.subarray(0, at + 4);
}

function writeHeader(memory: Uint8Array, at: number): number {
  writeUint32(memory, at, MAGIC);
  memory[at + 4] = VERSION_BITS | INDEPENDENT;
  memory[at + 5] = BLOCK_64_KIB;
  memory[at + 6] = xxh32(memory, at + 4, at + 6) >>> 8;
  return at + HEADER_BYTES;
}

/**
 * Writes the size before the compressed bytes at `at + 4`, or replaces them with the block if they
 * are no shorter. Returns the block's end.
 */
function finishBlock(memory: Uint8Array, at: number, block: Uint8Array, size: number): number {
  if (size < block.length) {
    writeUint32(memory, at, size);
    return at + 4 + size;
  }
  writeUint32(memory, at, (RAW | block.length) >>> 0);
  memory.set(block, at + 4);
  return at + 4 + block.length;
}

interface FrameHeader {
  readonly flags: number;
  readonly descriptor: number;
  readonly maxBlockBytes: number;
  readonly blocksAt: number;
}

export interface Block {
  readonly from: number;
  readonly to: number;
  readonly isRaw: boolean;
  /** An upper bound of its content's size. */
  readonly lengthMax: number;
}

export interface Frame extends FrameHeader {
  readonly blocks: readonly Block[];
  readonly contentChecksum: number | undefined;
  /** Behind it in the input. */
  readonly end: number;
}

/** One frame or several, one after the other. @throws ComputeError `MALFORMED`, `TOO_LARGE` */
export function* readLz4(
  workspaces: Workspaces,
  bytes: Uint8Array,
  maxBytes: number,
): Steps<PooledBuffer> {
  const frames: Frame[] = [];
  let position = 0;
  do {
    const frame = yield* readFrame(bytes, position);
    frames.push(frame);
    position = frame.end;
  } while (position < bytes.length);
  return yield* workspaces.run(roomFor(frames, maxBytes), (workspace) =>
    readContents(workspace, bytes, frames, maxBytes),
  );
}

/** The limit is checked after each block, so the output needs room for one more. */
function roomFor(frames: readonly Frame[], maxBytes: number): Room {
  let inputBytes = 0;
  let total = 0;
  let largest = 0;
  for (const { from, to, lengthMax } of frames.flatMap(({ blocks }) => blocks)) {
    inputBytes = Math.max(inputBytes, to - from);
    total += lengthMax;
    largest = Math.max(largest, lengthMax);
  }
  return { inputBytes, outputBytes: Math.min(total, maxBytes + largest) };
}

/** Returns the end of the frames' content in the workspace. */
function* readContents(
  workspace: Workspace,
  bytes: Uint8Array,
  frames: readonly Frame[],
  maxBytes: number,
): Steps<number> {
  let at = workspace.outputAt;
  for (const { blocks, contentChecksum, flags } of frames) {
    const frameAt = at;
    const content = contentChecksum === undefined ? undefined : new Xxh32();
    for (const block of blocks) {
      const from = at;
      const history = (flags & INDEPENDENT) === 0 ? frameAt : from;
      at = readBlock(workspace, bytes, block, history, from);
      if (at - workspace.outputAt > maxBytes) {
        throw tooLarge(maxBytes);
      }
      content?.add(workspace.bytes, from, at);
      yield;
    }
    if (content?.value !== contentChecksum) {
      throw malformed("the content of an LZ4 frame does not match its checksum");
    }
  }
  return at;
}

/** Writes the block's content at `at`, and returns its end. */
function readBlock(
  workspace: Workspace,
  bytes: Uint8Array,
  { from, to, isRaw, lengthMax }: Block,
  history: number,
  at: number,
): number {
  const block = bytes.subarray(from, to);
  if (isRaw) {
    workspace.bytes.set(block, at);
    return at + block.length;
  }
  const { kernels, inputAt } = workspace;
  const end = kernels.readLz4Block(inputAt, workspace.load(block), history, at, at + lengthMax);
  if (end < 0) {
    throw kernelFailure("an LZ4 block", end);
  }
  return end;
}

/** Finds the blocks of the frame at `at`. */
export function* readFrame(bytes: Uint8Array, at: number): Steps<Frame> {
  const header = readHeader(bytes, at);
  const { flags, blocksAt } = header;
  const blockChecksumBytes = (flags & BLOCK_CHECKSUM) === 0 ? 0 : 4;
  const blocks: Block[] = [];
  let position = blocksAt;
  while (readWord(bytes, position) !== 0) {
    const block = findBlock(bytes, position, header);
    blocks.push(block);
    position = block.to + blockChecksumBytes;
    yield;
  }
  const end = position + 4;
  return (flags & CONTENT_CHECKSUM) === 0
    ? { blocks, contentChecksum: undefined, end, ...header }
    : { blocks, contentChecksum: readWord(bytes, end), end: end + 4, ...header };
}

function findBlock(bytes: Uint8Array, at: number, { flags, maxBlockBytes }: FrameHeader): Block {
  const word = readUint32(bytes, at);
  const isRaw = (word & RAW) !== 0;
  const size = word & ~RAW;
  const from = at + 4;
  const to = from + size;
  if (to > bytes.length || size > maxBlockBytes) {
    throw malformed("a block of an LZ4 frame is larger than it may be");
  }
  if ((flags & BLOCK_CHECKSUM) !== 0 && readWord(bytes, to) !== xxh32(bytes, from, to)) {
    throw malformed("a block of an LZ4 frame does not match its checksum");
  }
  const lengthMax = isRaw ? size : Math.min(maxBlockBytes, size * EXPANSION_MAX);
  return { from, to, isRaw, lengthMax };
}

function readHeader(bytes: Uint8Array, at: number): FrameHeader {
  const flags = bytes[at + 4] ?? 0;
  const descriptor = bytes[at + 5] ?? 0;
  if (bytes.length - at < HEADER_BYTES || readUint32(bytes, at) !== MAGIC) {
    throw malformed("not an LZ4 frame");
  }
  if ((flags & VERSION_MASK) !== VERSION_BITS || (flags & DICTIONARY) !== 0) {
    throw malformed("an LZ4 frame of another version, or with a dictionary");
  }
  const sizeCode = descriptor >>> 4;
  if (sizeCode < 4 || sizeCode > 7) {
    throw malformed("an LZ4 frame with an unknown block size");
  }
  const checksumAt = at + 6 + ((flags & CONTENT_SIZE) === 0 ? 0 : 8);
  if (bytes[checksumAt] !== ((xxh32(bytes, at + 4, checksumAt) >>> 8) & 0xff)) {
    throw malformed("the header of an LZ4 frame does not match its checksum");
  }
  return { flags, descriptor, maxBlockBytes: 1 << (8 + 2 * sizeCode), blocksAt: checksumAt + 1 };
}

function readWord(bytes: Uint8Array, at: number): number {
  if (at + 4 > bytes.length) {
    throw malformed("an LZ4 frame ends too early");
  }
  return readUint32(bytes, at);
}
