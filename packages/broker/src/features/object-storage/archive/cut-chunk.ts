// Makes a chunk from a part of another.

import { type BatchHeader, batchHeaders, type Offset } from "@millrace/protocol";
import { joined } from "@millrace/runtime";
import type { Archive, PartitionFolder } from "./archive.js";
import { blocksOf, encodeBlocks, hasBlocks, noIndex, openBlock } from "./blocks.js";
import type { Chunk, ObjectRef } from "./formats.js";

/** A chunk that is not stored yet. */
export interface NewChunk {
  readonly bytes: Uint8Array;
  readonly fields: Omit<Chunk, keyof ObjectRef>;
}

/**
 * Downloads a chunk, and returns a run of its batches; undefined if none is wanted.
 * @throws MillraceError `CORRUPT_MESSAGE`
 */
export async function cutChunk(
  { archive, place }: { readonly archive: Archive; readonly place: PartitionFolder },
  chunk: Chunk,
  isWanted: (header: BatchHeader) => boolean,
): Promise<NewChunk | undefined> {
  const stored = await archive.read(place, chunk);
  const parts = hasBlocks(chunk)
    ? Array.from(blocksOf(chunk), (block) =>
        openBlock(block, stored.subarray(block.position, block.position + block.sizeBytes)),
      )
    : [{ batches: stored, abortedOffsets: new Set<Offset>() }];
  const kept = parts.flatMap(({ batches }) =>
    Array.from(batchHeaders(batches), ({ header, position }) => ({
      header,
      bytes: batches.subarray(position, position + header.sizeBytes),
    })).filter(({ header }) => isWanted(header)),
  );
  const [first, last] = [kept[0]?.header, kept.at(-1)?.header];
  if (first === undefined || last === undefined) {
    return undefined;
  }
  const batches = joined(kept.map(({ bytes }) => bytes));
  const has = (_producerId: number, baseOffset: Offset): boolean =>
    parts.some(({ abortedOffsets }) => abortedOffsets.has(baseOffset));
  const { bytes, index } = hasBlocks(chunk)
    ? await encodeBlocks(archive, batches, { has })
    : { bytes: batches, index: noIndex };
  return {
    bytes,
    fields: {
      ...index,
      // Records without timestamps have not become younger.
      newestMs: Math.min(index.newestMs, chunk.newestMs),
      startOffset: Math.max(chunk.startOffset, first.baseOffset),
      endOffset: last.lastOffset + 1,
      lastEpoch: last.leaderEpoch,
    },
  };
}
