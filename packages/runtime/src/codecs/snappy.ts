// Snappy as Kafka's batches hold it: in the framing of the Java library
// (github.com/xerial/snappy-java), a header of 16 bytes and then blocks, each behind its size in
// big-endian. Input without that header is one bare block, as that library and librdkafka read it.
// A block is its content's length as a varint, and then elements. The declared length is checked
// against what the elements can give before anything is allocated.

import type { PooledBuffer } from "../pools/buffer-pool.js";
import { viewOf } from "./byte-copier.js";
import { kernelFailure, malformed, tooLarge } from "./codec-errors.js";
import { RESUME_AT } from "./kernels/layout.js";
import { readUint32 } from "./little-endian.js";
import type { Steps } from "./steps.js";
import type { Workspace, Workspaces } from "./workspaces.js";

/** "\x82SNAPPY\0", version 1, readable by version 1. */
const HEADER = Uint8Array.of(0x82, 0x53, 0x4e, 0x41, 0x50, 0x50, 0x59, 0, 0, 0, 0, 1, 0, 0, 0, 1);
const MAGIC_BYTES = 8;
/** The block size of the Java library. */
const BLOCK_BYTES = 32 * 1024;
/** The maximum compressed size of such a block. */
const BLOCK_BOUND = 32 + BLOCK_BYTES + Math.ceil(BLOCK_BYTES / 6);
/** Three bytes give at most 64. */
const EXPANSION_MAX = 22;

export function writeSnappy(workspaces: Workspaces, bytes: Uint8Array): Steps<PooledBuffer> {
  const outputBytes = HEADER.length + Math.ceil(bytes.length / BLOCK_BYTES) * (4 + BLOCK_BOUND);
  return workspaces.run({ inputBytes: BLOCK_BYTES, outputBytes }, (workspace) =>
    writeBlocks(workspace, bytes),
  );
}

function* writeBlocks(workspace: Workspace, bytes: Uint8Array): Steps<number> {
  const { bytes: memory, kernels, inputAt, outputAt } = workspace;
  const view = new DataView(memory.buffer);
  memory.set(HEADER, outputAt);
  let at = outputAt + HEADER.length;
  for (let from = 0; from < bytes.length; from += BLOCK_BYTES) {
    const block = bytes.subarray(from, from + BLOCK_BYTES);
    const elementsAt = writeVarint(memory, at + 4, block.length);
    const end = kernels.writeSnappyElements(inputAt, workspace.load(block), elementsAt);
    view.setInt32(at, end - at - 4);
    at = end;
    yield;
  }
  return at;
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

interface Block {
  /** The declared length of its content. */
  readonly length: number;
  readonly elements: Uint8Array;
}

/** @throws ComputeError `MALFORMED`, `TOO_LARGE` */
export function* readSnappy(
  workspaces: Workspaces,
  bytes: Uint8Array,
  maxBytes: number,
): Steps<PooledBuffer> {
  const blocks = (hasHeader(bytes) ? readFraming(bytes) : [bytes]).map(readPreamble);
  const outputBytes = blocks.reduce((sum, { length }) => sum + length, 0);
  if (outputBytes > maxBytes) {
    throw tooLarge(maxBytes);
  }
  const inputBytes = blocks.reduce((most, { elements }) => Math.max(most, elements.length), 0);
  return yield* workspaces.run({ inputBytes, outputBytes }, (workspace) =>
    readBlocks(workspace, blocks),
  );
}

function* readBlocks(workspace: Workspace, blocks: readonly Block[]): Steps<number> {
  const { bytes: memory, kernels, inputAt, outputAt } = workspace;
  let end = outputAt;
  for (const { length, elements } of blocks) {
    const history = end;
    const limit = end + length;
    const to = workspace.load(elements);
    for (let at = inputAt; at < to; at = readUint32(memory, RESUME_AT)) {
      end = kernels.readSnappyElements(at, to, history, end, limit);
      if (end < 0) {
        throw kernelFailure("a Snappy block", end);
      }
      yield;
    }
    if (end !== limit) {
      throw malformed("a Snappy block holds less than it declares");
    }
  }
  return end;
}

function readPreamble(block: Uint8Array): Block {
  let length = 0;
  for (let index = 0; index < Math.min(5, block.length); index++) {
    const byte = block[index] ?? 0;
    length += (byte & 0x7f) * 2 ** (7 * index);
    if (byte < 0x80) {
      const elements = block.subarray(index + 1);
      if (length > elements.length * EXPANSION_MAX) {
        throw malformed("a Snappy block declares more than it can give");
      }
      return { length, elements };
    }
  }
  throw malformed("a Snappy block without a length");
}

function hasHeader(bytes: Uint8Array): boolean {
  return bytes.length >= HEADER.length && HEADER.subarray(0, MAGIC_BYTES).every(sameAs(bytes));
}

const sameAs =
  (bytes: Uint8Array) =>
  (byte: number, index: number): boolean =>
    bytes[index] === byte;

/**
 * Returns several streams as one, which is all that librdkafka and older releases read. Returns
 * other input itself.
 * @throws ComputeError `MALFORMED`
 */
export function joinSnappyStreams(bytes: Uint8Array): Uint8Array {
  if (!hasHeader(bytes)) {
    return bytes;
  }
  const blocks = readFraming(bytes);
  const length = blocks.reduce((sum, block) => sum + 4 + block.length, HEADER.length);
  if (length === bytes.length) {
    return bytes;
  }
  const joined = new Uint8Array(length);
  const view = new DataView(joined.buffer);
  let at = HEADER.length;
  joined.set(HEADER);
  for (const block of blocks) {
    view.setInt32(at, block.length);
    joined.set(block, at + 4);
    at += 4 + block.length;
  }
  return joined;
}

function readFraming(bytes: Uint8Array): Uint8Array[] {
  const view = viewOf(bytes);
  if (view.getInt32(12) > 1) {
    throw malformed("Snappy framing of a newer version");
  }
  const blocks: Uint8Array[] = [];
  let at = HEADER.length;
  while (at < bytes.length) {
    // Streams may follow each other. No block's size begins as the header does.
    if (bytes[at] === HEADER[0] && hasHeader(bytes.subarray(at))) {
      at += HEADER.length;
      continue;
    }
    const size = at + 4 <= bytes.length ? view.getInt32(at) : -1;
    at += 4;
    if (size <= 0 || at + size > bytes.length) {
      throw malformed("a block of Snappy framing runs past the end");
    }
    blocks.push(bytes.subarray(at, at + size));
    at += size;
  }
  return blocks;
}
