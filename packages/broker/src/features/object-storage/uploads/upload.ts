// One upload of a partition: it appends chunks from the leader's log to the copy, and commits it.

import { isTiered, type PartitionCopy, type Tier } from "@millrace/controller";
import { MillraceError, type Offset } from "@millrace/protocol";
import type { AbortSignalLike, BufferPool, PooledBuffer } from "@millrace/runtime";
import { Budget, yieldToEventLoop } from "@millrace/runtime";
import type { Log, LogSlice } from "@millrace/storage";
import type { Partition } from "../../../partitions/partition.js";
import { withEpochs } from "../../../partitions/tier-epochs.js";
import { type Archive, isDamage } from "../archive/archive.js";
import type { BlockLayouts } from "../archive/block-layouts.js";
import { blocksOf, encodeBlocks, noIndex, openBlock } from "../archive/blocks.js";
import { bytesOf, ChunkList } from "../archive/chunk-list.js";
import type { Chunk } from "../archive/formats.js";
import type { StorageBroker } from "../services.js";

/** What an upload must remove from the copy: see renewals.ts. */
export interface Renewal {
  /** Compaction has changed the log, so the copy is replaced. */
  readonly isCompacted: boolean;
  /** The log's start has moved, so the first chunk loses the batches before it. */
  readonly isTrimmed: boolean;
}

export interface UploadContext {
  readonly broker: Pick<StorageBroker, "config" | "controller" | "runtime">;
  readonly archive: Archive;
  readonly generation: string;
  /** The memory of chunks. Reusing it spares the broker page faults and garbage collections. */
  readonly buffers: BufferPool;
  readonly layouts: BlockLayouts;
  /** `full` replaces every chunk that the disk can replace. `backlog` serves eviction only. */
  readonly scope: "full" | "new" | "backlog";
  readonly renewal?: Renewal;
  readonly signal: AbortSignalLike;
}

interface Extension {
  readonly endOffset: Offset;
  /** A replacement must not be committed while it has less than the copy that it replaces. */
  readonly committableFrom: Offset;
  readonly withBlocks?: boolean;
  readonly continuesAt?: (offset: Offset) => boolean;
}

const READ_BYTES = new Budget("backup.read.bytes", 1024 * 1024);
/** A long upload commits after this many chunks, so that a failure does not undo it. */
const CHUNKS_PER_COMMIT = new Budget("backup.commit.chunks", 8);
/** This many small chunks at the end are replaced by one. */
const SMALL_CHUNKS_MAX = new Budget("backup.small.chunks", 64);

const epochAt = (log: Log, offset: Offset): number =>
  log.leaderEpochs.findLast(({ startOffset }) => startOffset <= offset)?.epoch ?? -1;

/** Two logs with the same leader epoch at one offset are equal up to that offset. */
export const isPrefixOf = (
  log: Log,
  { endOffset, lastEpoch }: { endOffset: Offset; lastEpoch: number },
) => endOffset <= log.logEndOffset && epochAt(log, endOffset - 1) === lastEpoch;

/** @throws MillraceError if the copy has records that the leader does not know to be committed */
export function assertCaughtUp({ highWatermark, log }: Partition, copy: PartitionCopy): void {
  if (copy.endOffset > highWatermark && isPrefixOf(log, copy)) {
    throw new MillraceError("OFFSET_NOT_AVAILABLE", "the new leader waits for its followers");
  }
}

export class Upload {
  readonly list: ChunkList;
  readonly #partition: Partition;
  readonly #context: UploadContext;
  readonly #leaderEpoch: number;
  readonly #startOffset: Offset;
  readonly #isOwn: boolean | undefined;
  /** The tier as of the last commit. */
  #tier: Tier | undefined;

  constructor(partition: Partition, context: UploadContext, committed: PartitionCopy | undefined) {
    const { archive, generation } = context;
    const place = { topicId: partition.topicId, partition: partition.partition, generation };
    const commit = (committed?.commit ?? 0) + 1;
    this.list = new ChunkList(archive, place, { commit, isTiered: isTiered(committed) });
    this.#partition = partition;
    this.#context = context;
    this.#leaderEpoch = partition.leaderEpoch;
    this.#startOffset = partition.logStartOffset;
    this.#tier = committed?.tier;
    this.#isOwn = committed === undefined || context.scope === "full" || committed.isOwn;
  }

  get endOffset(): Offset {
    return this.list.endOffset ?? this.#startOffset;
  }

  get #chunkBytes(): number {
    return this.#context.broker.config["remote.storage.chunk.bytes"];
  }

  /**
   * Takes the chunks of the previous copy that are not deleted, and lets `prune` remove more. A
   * damaged manifest starts the copy over if the disk has the whole log, and fails otherwise.
   */
  async continueFrom(previous: PartitionCopy, prune: () => Promise<void>): Promise<void> {
    try {
      await this.list.load(previous);
      await this.list.dropBefore(this.#startOffset);
      await prune();
      if (this.#context.renewal?.isTrimmed === true) {
        await this.#trimFirstChunk();
      }
    } catch (error) {
      const { partition, topic, wholeLog } = this.#partition;
      if (!isDamage(error) || wholeLog.isRemote(this.#startOffset)) {
        throw error;
      }
      const { logger } = this.#context.broker.runtime;
      logger.error(
        { topic, partition, error },
        "a backup is damaged; uploading the partition again",
      );
      this.list.clear();
    }
  }

  /** A damaged chunk of a tier has no replacement, and must not stop the uploads behind it. */
  async #trimFirstChunk(): Promise<void> {
    const { partition, topic, wholeLog } = this.#partition;
    try {
      await this.list.trimFirst(this.#startOffset);
    } catch (error) {
      if (!isDamage(error) || !wholeLog.isRemote(this.#startOffset)) {
        throw error;
      }
      const message = "a tier's first chunk is damaged, so its trimmed records stay in the store";
      this.#context.broker.runtime.logger.error({ topic, partition, error }, message);
    }
  }

  /** Removes the small chunks at the end from `fromOffset` on, if they are due to be merged. */
  async dropSmallChunks(fromOffset: Offset): Promise<void> {
    const { list } = this;
    const lastFinal = list.recent.findLastIndex(
      ({ sizeBytes, startOffset }) => sizeBytes >= this.#chunkBytes / 2 || startOffset < fromOffset,
    );
    const small = list.recent.slice(lastFinal + 1);
    if (small.length >= SMALL_CHUNKS_MAX.limit || bytesOf(small) >= this.#chunkBytes) {
      await list.dropLastWhile((chunk) => small.includes(chunk));
    }
  }

  /** Uploads the log's next records. The caller commits the last of them. */
  async extend(extension: Extension): Promise<void> {
    const { committableFrom, continuesAt = () => true, endOffset, withBlocks } = extension;
    const { archive, buffers, signal } = this.#context;
    const { log } = this.#partition;
    for (let count = 0; this.endOffset < endOffset && continuesAt(this.endOffset); count++) {
      if (signal.aborted) {
        throw signal.reason;
      }
      const offset = this.endOffset;
      if (count > 0 && count % CHUNKS_PER_COMMIT.limit === 0 && offset >= committableFrom) {
        await this.commit();
      }
      const range = { offset, endOffset, chunkBytes: this.#chunkBytes };
      const { bytes: batches, nextOffset, release } = await readChunk(log, range, buffers);
      const lastEpoch = epochAt(log, nextOffset - 1);
      if (lastEpoch < 0) {
        throw new MillraceError("OFFSET_OUT_OF_RANGE", "retention overtook the upload");
      }
      const { bytes, index } = withBlocks
        ? await encodeBlocks(archive, batches, this.#abortedBetween(offset, nextOffset))
        : { bytes: batches, index: noIndex };
      const chunk = await this.list.append(bytes, {
        ...index,
        startOffset: offset,
        endOffset: nextOffset,
        lastEpoch,
      });
      if (log.config.hasKeyIndex === true) {
        await this.#noteLayouts(chunk, bytes);
      }
      // After a failure the store may still read the bytes, so they are not reused.
      release();
    }
  }

  async commit(): Promise<void> {
    const { log, partition, topicId } = this.#partition;
    const saved = await this.list.save(this.#startOffset);
    const copy = { ...withEpochs(saved, this.#tier, log), isOwn: this.#isOwn };
    const request = { topicId, partition, leaderEpoch: this.#leaderEpoch, copy };
    await this.#context.broker.controller.submit("commitCopy", request);
    this.#tier = copy.tier;
  }

  /** Spares the first reads by key the download of whole blocks. */
  async #noteLayouts(chunk: Chunk, bytes: Uint8Array): Promise<void> {
    const { broker, layouts } = this.#context;
    for (const block of blocksOf(chunk)) {
      const { position, sizeBytes } = block;
      layouts.add(block, openBlock(block, bytes.subarray(position, position + sizeBytes)));
      await yieldToEventLoop(broker.runtime.clock);
    }
  }

  /** An eviction forgets aborted ranges, and a full disk can take a transaction's marker back. */
  #abortedBetween(startOffset: Offset, endOffset: Offset) {
    const { lastStableOffset, log, logStartOffset } = this.#partition;
    if (
      log.logStartOffset > Math.max(startOffset, logStartOffset) ||
      lastStableOffset < endOffset
    ) {
      throw new MillraceError("OFFSET_NOT_AVAILABLE", "the log changed during the upload");
    }
    return log.producers.transactions.aborted;
  }
}

/** Reads whole batches as they are stored, with the markers of transactions. */
async function readChunk(
  log: Log,
  range: { readonly offset: Offset; readonly endOffset: Offset; readonly chunkBytes: number },
  buffers: BufferPool,
): Promise<PooledBuffer & { readonly nextOffset: Offset }> {
  const { chunkBytes, endOffset } = range;
  const slices: LogSlice[] = [];
  let { offset } = range;
  try {
    for (let leftBytes = chunkBytes; offset < endOffset && leftBytes > 0;) {
      const maxBytes = Math.min(READ_BYTES.limit, leftBytes);
      const slice = await log.read({ offset, endOffset, maxBytes, minOneBatch: true });
      slices.push(slice);
      if (slice.nextOffset <= offset) {
        throw new MillraceError("OFFSET_OUT_OF_RANGE", "the log was truncated during the upload");
      }
      offset = slice.nextOffset;
      leftBytes -= slice.sizeBytes;
    }
    const buffer = buffers.take(slices.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0));
    let position = 0;
    for (const chunk of slices.flatMap(({ chunks }) => chunks)) {
      buffer.bytes.set(chunk, position);
      position += chunk.length;
    }
    return { ...buffer, nextOffset: offset };
  } finally {
    for (const slice of slices) {
      slice.release?.();
    }
  }
}
