// Finds the chunks of a damaged manifest or page without it. Batches carry their offsets and CRCs,
// and the reference to the manifest has the offsets and the size that the chunks must add up to.

import type { PartitionCopy } from "@millrace/controller";
import {
  type BatchHeader,
  isBatchCrcValid,
  isMillraceError,
  type Offset,
  RECORD_BATCH_HEADER_BYTES,
  readBatchHeader,
} from "@millrace/protocol";
import type { Compute } from "@millrace/runtime";
import { joined } from "@millrace/runtime";
import { type Archive, isDamage, type PartitionFolder } from "./archive.js";
import { BLOCK_BYTES, encodeBlocks, noIndex } from "./blocks.js";
import { readManifest } from "./chunk-list.js";
import type { Chunk, Manifest, Page } from "./formats.js";

export type PlacedCopy = PartitionCopy & PartitionFolder;

export interface FoundManifest extends Manifest {
  /** Present if the manifest was rebuilt: the reason why it cannot be read. */
  readonly damage?: Error;
}

/**
 * Reads a copy's manifest or one of its pages, or else rebuilds it.
 * @throws MillraceError `CORRUPT_MESSAGE` if one of its chunks is lost, too
 */
export async function findManifest(
  archive: Archive,
  copy: PlacedCopy,
  page?: Page,
): Promise<FoundManifest> {
  const ref = page ?? copy.manifest;
  try {
    return ref === null ? { pages: [], chunks: [] } : await readManifest(archive, copy, ref);
  } catch (error) {
    const chunks = isDamage(error) ? await rebuild(archive, copy, page) : undefined;
    if (chunks === undefined) {
      throw error;
    }
    return { pages: [], chunks, damage: error as Error };
  }
}

const commitOf = (name: string): number => Number.parseInt(name, 10);

/**
 * Chains chunks from the end back. Of several that end at one offset, the newest has replaced the
 * others. Returns undefined unless the chain has exactly the offsets and the size that it must have.
 */
async function rebuild(
  archive: Archive,
  copy: PlacedCopy,
  page: Page | undefined,
): Promise<Chunk[] | undefined> {
  const chain: Chunk[] = [];
  let { endOffset } = page ?? copy;
  let missingBytes = page?.chunkBytes ?? copy.sizeBytes;
  const lastCommit = commitOf((page ?? copy.manifest)?.name ?? "");
  const unread = (await candidates(archive, copy, lastCommit)).reverse();
  /** A trimmed first chunk is newer than its successors, so it is read before its turn. */
  const early: Chunk[] = [];
  const fits = (chunk: Chunk): boolean =>
    chunk.endOffset === endOffset &&
    chunk.sizeBytes <= missingBytes &&
    // An unclean election leaves chunks of another history, whose leader epochs differ.
    (endOffset !== copy.endOffset || chunk.lastEpoch === copy.lastEpoch);
  const findPrevious = async (): Promise<Chunk | undefined> => {
    const known = early.find(fits);
    if (known !== undefined) {
      return known;
    }
    for (let next = unread.pop(); next !== undefined; next = unread.pop()) {
      const mayFit = next.startOffset < endOffset && next.sizeBytes <= missingBytes;
      const chunk = mayFit ? await describeChunk(archive, copy, next.name) : undefined;
      if (chunk !== undefined && fits(chunk)) {
        return chunk;
      }
      early.push(...(chunk ? [chunk] : []));
    }
    return undefined;
  };
  for (let chunk = await findPrevious(); chunk !== undefined; chunk = await findPrevious()) {
    chain.push(chunk);
    endOffset = chunk.startOffset;
    missingBytes -= chunk.sizeBytes;
  }
  const isWhole = missingBytes === 0 && endOffset <= (page ?? copy).startOffset;
  return isWhole ? chain.reverse() : undefined;
}

/** Lists the folder's chunks up to a commit: the newest commit first, and in it the last chunk. */
async function candidates(archive: Archive, place: PartitionFolder, lastCommit: number) {
  const found: { name: string; sizeBytes: number; startOffset: Offset }[] = [];
  for (const [name, { sizeBytes }] of await archive.objectsIn(place)) {
    if (/^\d{12}-\w+\.log$/.test(name) && commitOf(name) <= lastCommit) {
      const range = { position: 0, length: RECORD_BATCH_HEADER_BYTES };
      const header = headerAt(await archive.readUnverified(place, name, range), 0);
      found.push(...(header ? [{ name, sizeBytes, startOffset: header.baseOffset }] : []));
    }
  }
  return found.sort(
    (one, other) =>
      commitOf(other.name) - commitOf(one.name) || other.startOffset - one.startOffset,
  );
}

function headerAt(bytes: Uint8Array, position: number): BatchHeader | undefined {
  try {
    const isLong = bytes.length - position >= RECORD_BATCH_HEADER_BYTES;
    return isLong ? readBatchHeader(bytes, position) : undefined;
  } catch (error) {
    if (!isMillraceError(error)) {
      throw error;
    }
    return undefined;
  }
}

/** Returns a chunk's manifest entry; undefined if the chunk is damaged. */
async function describeChunk(
  archive: Archive,
  copy: PlacedCopy,
  name: string,
): Promise<Chunk | undefined> {
  const bytes = await archive.readUnverified(copy, name);
  const parsed = parseChunk(bytes, archive.runtime.compute);
  const [first, last] = [parsed?.batches[0], parsed?.batches.at(-1)];
  if (parsed === undefined || first === undefined || last === undefined) {
    return undefined;
  }
  const endOffset = last.header.lastOffset + 1;
  const { aborted, batches } = parsed;
  const has = (_producerId: number, baseOffset: Offset): boolean => aborted.has(baseOffset);
  const encoded =
    aborted.size > 0 || endOffset <= (copy.tier?.endOffset ?? 0)
      ? await encodeBlocks(archive, joined(batches.map((it) => it.bytes)), { has })
      : { bytes: joined(batches.map((it) => it.bytes)), index: noIndex };
  const crc = await archive.crc(bytes);
  if ((await archive.crc(encoded.bytes)) !== crc) {
    return undefined;
  }
  const range = { startOffset: first.header.baseOffset, endOffset };
  const lastEpoch = last.header.leaderEpoch;
  return { name, sizeBytes: bytes.length, crc, ...range, lastEpoch, ...encoded.index };
}

/** Splits a chunk into batches without gaps. Other bytes must be the bitmap that ends a block. */
function parseChunk(bytes: Uint8Array, compute: Compute) {
  const batches: { readonly header: BatchHeader; readonly bytes: Uint8Array }[] = [];
  const aborted = new Set<Offset>();
  let block = { firstBatch: 0, position: 0 };
  for (let position = 0; position < bytes.length;) {
    const header = headerAt(bytes, position);
    const isBatch =
      header !== undefined &&
      header.baseOffset - 1 === (batches.at(-1)?.header.lastOffset ?? header.baseOffset - 1) &&
      position + header.sizeBytes <= bytes.length &&
      isBatchCrcValid(bytes, position, compute);
    if (isBatch) {
      if (position - block.position >= BLOCK_BYTES.limit) {
        block = { firstBatch: batches.length, position };
      }
      batches.push({ header, bytes: bytes.subarray(position, position + header.sizeBytes) });
      position += header.sizeBytes;
      continue;
    }
    const inBlock = batches.slice(block.firstBatch);
    if (inBlock.length === 0) {
      return undefined;
    }
    for (const [index, batch] of inBlock.entries()) {
      if (((bytes[position + (index >> 3)] ?? 0) >> (index & 7)) & 1) {
        aborted.add(batch.header.baseOffset);
      }
    }
    position += Math.ceil(inBlock.length / 8);
    block = { firstBatch: batches.length, position };
  }
  return { batches, aborted };
}
