// Brings one partition's copy up to its high watermark. The copy follows the leader's log: records
// that retention, compaction or an unclean election removed leave it, and stay in older snapshots.

import { copyOf, type PartitionCopy } from "@millrace/controller/internal";
import { MillraceError, type Offset } from "@millrace/protocol";
import { joined } from "@millrace/protocol/internal";
import type { AbortSignalLike, Logger } from "@millrace/runtime";
import type { Log, LogSlice } from "@millrace/storage";
import type { BrokerServices } from "../broker-services.js";
import type { Partition } from "../partitions/partition.js";
import { type Archive, isDamage } from "./archive.js";
import { bytesOf, ChunkList } from "./chunk-list.js";

export interface UploadContext {
  readonly broker: Pick<BrokerServices, "config" | "controller" | "runtime">;
  readonly archive: Archive;
  readonly generation: string;
  readonly isFull: boolean;
  readonly signal: AbortSignalLike;
}

const READ_BYTES = 1024 * 1024;
/** A long upload commits after this many chunks, so that a failure does not undo it. */
const CHUNKS_PER_COMMIT = 16;
/** This many small chunks at the end are replaced by one. */
const SMALL_CHUNKS_MAX = 64;

const epochAt = (log: Log, offset: Offset): number =>
  log.leaderEpochs.findLast(({ startOffset }) => startOffset <= offset)?.epoch ?? -1;

/** Two logs with the same leader epoch at one offset are equal up to that offset. */
const isPrefixOf = (log: Log, { endOffset, lastEpoch }: { endOffset: Offset; lastEpoch: number }) =>
  endOffset <= log.logEndOffset && epochAt(log, endOffset - 1) === lastEpoch;

/**
 * Whether compaction calls for a new copy: the cleaner may have removed a tombstone that was never
 * uploaded, or the copy is mostly replaced records.
 */
const isOutdated = (log: Log, copy: { endOffset: Offset | undefined; sizeBytes: number }) =>
  log.cleanedTo > log.logStartOffset &&
  (log.cleanedTo > (copy.endOffset ?? 0) || copy.sizeBytes > 2 * log.sizeBytes);

const isCurrent = (log: Log, copy: PartitionCopy, endOffset: Offset): boolean =>
  copy.startOffset === log.logStartOffset &&
  copy.endOffset === endOffset &&
  (copy.manifest === null || (isPrefixOf(log, copy) && !isOutdated(log, copy)));

/** Makes no request if the copy is current. */
export async function uploadPartition(partition: Partition, context: UploadContext): Promise<void> {
  const { archive, broker, generation, isFull, signal } = context;
  const { highWatermark: endOffset, leaderEpoch, log, logStartOffset, topicId } = partition;
  const id = { topicId, partition: partition.partition };
  const committed = copyOf(broker.controller.image, id);
  const previous = committed?.generation === generation ? committed : undefined;
  if (previous !== undefined && !isFull && isCurrent(log, previous, endOffset)) {
    return;
  }
  if (previous !== undefined && previous.endOffset > endOffset && isPrefixOf(log, previous)) {
    throw new MillraceError("OFFSET_NOT_AVAILABLE", "the new leader waits for its followers");
  }
  const chunkBytes = broker.config["remote.storage.chunk.bytes"];
  const list = new ChunkList(archive, { ...id, generation }, (committed?.commit ?? 0) + 1);
  if (previous?.manifest != null && !isFull) {
    try {
      await list.load(previous.manifest);
      await keepValidChunks(list, log, { logStartOffset, chunkBytes });
    } catch (error) {
      startOver(list, { error, partition, logger: broker.runtime.logger });
    }
  }
  const commit = async (): Promise<void> => {
    const copy = await list.save(logStartOffset);
    await broker.controller.submit("commitCopy", { ...id, leaderEpoch, copy });
  };
  // A replacement must not be committed while it has less than the copy that it replaces.
  const committableFrom = Math.max(previous?.endOffset ?? 0, log.cleanedTo);
  for (let offset = list.endOffset ?? logStartOffset, count = 1; offset < endOffset; count++) {
    if (signal.aborted) {
      throw signal.reason;
    }
    const { batches, nextOffset } = await readChunk(log, { offset, endOffset, chunkBytes });
    const lastEpoch = epochAt(log, nextOffset - 1);
    if (lastEpoch < 0) {
      throw new MillraceError("OFFSET_OUT_OF_RANGE", "retention overtook the upload");
    }
    await list.append(batches, { startOffset: offset, endOffset: nextOffset, lastEpoch });
    offset = nextOffset;
    if (count % CHUNKS_PER_COMMIT === 0 && offset >= committableFrom && offset < endOffset) {
      await commit();
    }
  }
  await commit();
}

/** Replaces a copy whose manifest is damaged or missing. Any other error is thrown again. */
function startOver(
  list: ChunkList,
  { error, logger, partition }: { error: unknown; logger: Logger; partition: Partition },
): void {
  if (!isDamage(error)) {
    throw error;
  }
  const fields = { topic: partition.topic, partition: partition.partition, error };
  logger.error(fields, "a backup is damaged; uploading the partition again");
  list.clear();
}

/** Removes the chunks that the log has deleted or contradicts, and small ones to be merged. */
async function keepValidChunks(
  list: ChunkList,
  log: Log,
  { chunkBytes, logStartOffset }: { readonly chunkBytes: number; readonly logStartOffset: Offset },
): Promise<void> {
  await list.dropBefore(logStartOffset);
  await list.dropLastWhile((chunk) => !isPrefixOf(log, chunk));
  const lastFinal = list.recent.findLastIndex(
    ({ sizeBytes, startOffset }) => sizeBytes >= chunkBytes / 2 || startOffset < log.cleanedTo,
  );
  const small = list.recent.slice(lastFinal + 1);
  if (small.length >= SMALL_CHUNKS_MAX || bytesOf(small) >= chunkBytes) {
    await list.dropLastWhile((chunk) => small.includes(chunk));
  }
  if (isOutdated(log, list)) {
    list.clear();
  }
}

/** Reads whole batches as they are stored, with the markers of transactions. */
async function readChunk(
  log: Log,
  range: { readonly offset: Offset; readonly endOffset: Offset; readonly chunkBytes: number },
): Promise<{ readonly batches: Uint8Array; readonly nextOffset: Offset }> {
  const { chunkBytes, endOffset } = range;
  const slices: LogSlice[] = [];
  let { offset } = range;
  try {
    for (let leftBytes = chunkBytes; offset < endOffset && leftBytes > 0; ) {
      const maxBytes = Math.min(READ_BYTES, leftBytes);
      const slice = await log.read({ offset, endOffset, maxBytes, minOneBatch: true });
      slices.push(slice);
      if (slice.nextOffset <= offset) {
        throw new MillraceError("OFFSET_OUT_OF_RANGE", "the log was truncated during the upload");
      }
      offset = slice.nextOffset;
      leftBytes -= slice.sizeBytes;
    }
    return { batches: joined(slices.flatMap(({ chunks }) => chunks)), nextOffset: offset };
  } finally {
    for (const slice of slices) {
      slice.release?.();
    }
  }
}
