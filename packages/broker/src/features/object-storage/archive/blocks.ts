// The blocks of a tiered topic's chunks. A block has whole batches and states which of them were
// aborted, so one ranged download serves any reader.

import { batchHeaders, type Offset } from "@millrace/protocol";
import { Budget, joined } from "@millrace/runtime";
import type { AbortedBatches } from "../../../partitions/whole-log.js";
import type { Archive } from "./archive.js";
import type { Block, Chunk } from "./formats.js";

export const BLOCK_BYTES = new Budget("backup.block.bytes", 4 * 1024 * 1024);

export type ChunkIndex = Pick<Chunk, "blocks" | "maxTimestamp" | "newestMs">;

export const noIndex: ChunkIndex = { blocks: [], maxTimestamp: -1, newestMs: -1 };

export const hasBlocks = ({ blocks }: Chunk): boolean => blocks.length > 0;

export const largest = (numbers: readonly number[]): number =>
  numbers.reduce((max, number) => Math.max(max, number), -1);

/** Returns a bitmap with one bit for each batch, lowest bit first; empty if no bit is set. */
function bitmapOf(flags: readonly boolean[]): Uint8Array {
  const bitmap = new Uint8Array(flags.includes(true) ? Math.ceil(flags.length / 8) : 0);
  for (let index = flags.indexOf(true); index >= 0; index = flags.indexOf(true, index + 1)) {
    bitmap[index >> 3] = (bitmap[index >> 3] ?? 0) | (1 << (index & 7));
  }
  return bitmap;
}

/** Returns a chunk's bytes and index. It asks `aborted` before it first waits. */
export async function encodeBlocks(
  archive: Archive,
  batches: Uint8Array,
  aborted: AbortedBatches,
): Promise<{ readonly bytes: Uint8Array; readonly index: ChunkIndex }> {
  const parts: {
    batches: Uint8Array;
    bitmap: Uint8Array;
    endOffset: Offset;
    maxTimestamp: number;
  }[] = [];
  let part = { from: 0, maxTimestamp: -1, flags: [] as boolean[] };
  let lacksTimestamp = false;
  for (const { header, position } of batchHeaders(batches)) {
    const { baseOffset, isControl, isTransactional, maxTimestamp, producerId } = header;
    part.flags.push(isTransactional && !isControl && aborted.has(producerId, baseOffset));
    part.maxTimestamp = Math.max(part.maxTimestamp, maxTimestamp);
    lacksTimestamp ||= header.recordCount > 0 && maxTimestamp < 0;
    const end = position + header.sizeBytes;
    if (end - part.from >= BLOCK_BYTES.limit || end === batches.length) {
      parts.push({
        batches: batches.subarray(part.from, end),
        bitmap: bitmapOf(part.flags),
        endOffset: header.lastOffset + 1,
        maxTimestamp: part.maxTimestamp,
      });
      part = { from: end, maxTimestamp: -1, flags: [] };
    }
  }
  const hasAborted = parts.some(({ bitmap }) => bitmap.length > 0);
  const bytes = hasAborted ? joined(parts.flatMap((it) => [it.batches, it.bitmap])) : batches;
  const blocks: Block[] = [];
  let position = 0;
  for (const {
    batches: { length: batchBytes },
    bitmap,
    endOffset,
    maxTimestamp,
  } of parts) {
    const sizeBytes = batchBytes + bitmap.length;
    const crc = await archive.crc(bytes.subarray(position, position + sizeBytes));
    blocks.push({ endOffset, sizeBytes, batchBytes, crc, maxTimestamp });
    position += sizeBytes;
  }
  const maxTimestamp = largest(blocks.map((block) => block.maxTimestamp));
  const newestMs = Math.max(maxTimestamp, lacksTimestamp ? archive.runtime.clock.nowMs() : -1);
  return { bytes, index: { blocks, maxTimestamp, newestMs } };
}

/** A block with its place in a chunk. */
export interface PlacedBlock extends Block {
  readonly name: string;
  readonly position: number;
  readonly startOffset: Offset;
}

export function* blocksOf({ blocks, name, startOffset }: Chunk): Generator<PlacedBlock> {
  let place = { position: 0, startOffset };
  for (const block of blocks) {
    yield { ...block, ...place, name };
    place = { position: place.position + block.sizeBytes, startOffset: block.endOffset };
  }
}

/** Returns the batches of a whole chunk, without its bitmaps. */
export function batchesOf(chunk: Chunk, bytes: Uint8Array): Uint8Array {
  return chunk.blocks.some(({ batchBytes, sizeBytes }) => batchBytes < sizeBytes)
    ? joined(
        Array.from(blocksOf(chunk), (it) =>
          bytes.subarray(it.position, it.position + it.batchBytes),
        ),
      )
    : bytes;
}

/** A verified block in memory. */
export interface OpenBlock {
  readonly batches: Uint8Array;
  /** The end of each batch, as a position and as an offset. */
  readonly ends: readonly { readonly position: number; readonly offset: Offset }[];
  /** The base offsets of the aborted batches. */
  readonly abortedOffsets: ReadonlySet<Offset>;
}

export function openBlock({ batchBytes }: Block, bytes: Uint8Array): OpenBlock {
  const batches = bytes.subarray(0, batchBytes);
  const ends: OpenBlock["ends"][number][] = [];
  const abortedOffsets = new Set<Offset>();
  for (const { header, position } of batchHeaders(batches)) {
    const index = ends.length;
    if (((bytes[batchBytes + (index >> 3)] ?? 0) >> (index & 7)) & 1) {
      abortedOffsets.add(header.baseOffset);
    }
    ends.push({ position: position + header.sizeBytes, offset: header.lastOffset + 1 });
  }
  return { batches, ends, abortedOffsets };
}
