// Reads a partition for Kafka's clients. They get transaction markers and aborted records as the
// log stores them, with a list of the aborted transactions (ADR 18). Batches without records are
// left out: Kafka's log cleaner leaves gaps in their place, and several clients mishandle them.

import { batchHeaders, readBatchHeader } from "@millrace/protocol";
import type { LogSlice } from "@millrace/storage";
import { COMMITTED, type Partition } from "../partitions/partition.js";
import type { AbortedBatches, WholeSlice } from "../partitions/whole-log.js";
import type { ReadRange } from "./fetch-reader.js";

/** Positions in a record batch (RecordBatch v2). */
const BATCH_LENGTH_AT = 8;
const LOG_OVERHEAD_BYTES = 12;
const RECORD_COUNT_AT = 57;

/** The producer's batches from `firstOffset` to its next abort marker were rolled back. */
export interface AbortedTransaction {
  readonly producerId: number;
  readonly firstOffset: number;
}

export interface StoredSlice extends LogSlice {
  /** Empty for a reader of uncommitted records. */
  readonly aborted: readonly AbortedTransaction[];
  /**
   * The slice is one batch that would be left out, and the reader may read nothing behind it yet.
   */
  readonly isEmptyTail: boolean;
}

/**
 * Returns whole batches with records, or the empty tail. `withoutAborted`: a reader of committed
 * records gets gaps in place of aborted batches, as in a log that Kafka has compacted.
 * @throws MillraceError
 */
export function readStoredBatches(
  partition: Partition,
  range: ReadRange,
  withoutAborted = false,
): StoredSlice | Promise<StoredSlice> {
  const { isolation, maxBytes, minOneBatch, offset } = range;
  const endOffset = partition.readableEnd(isolation);
  const { wholeLog } = partition;
  const { transactions } = partition.log.producers;
  const abortedOnDisk = transactions.areUsed ? transactions.aborted : undefined;
  const finish = (slice: WholeSlice): StoredSlice | Promise<StoredSlice> => {
    const aborted = isolation === COMMITTED ? (slice.aborted ?? abortedOnDisk) : undefined;
    const dropped = withoutAborted ? aborted : undefined;
    const isWhole = dropped === undefined && !slice.chunks.some(hasEmptyBatch);
    const chunks = isWhole ? slice.chunks : withRecords(slice.chunks, dropped);
    if (chunks.length > 0 || slice.sizeBytes === 0) {
      return {
        chunks,
        nextOffset: slice.nextOffset,
        release: slice.release,
        sizeBytes: isWhole ? slice.sizeBytes : sizeOf(chunks),
        aborted: aborted ? abortedIn(chunks, aborted) : [],
        isEmptyTail: false,
      };
    }
    if (slice.nextOffset < endOffset && !wholeLog.needsDownload(slice.nextOffset)) {
      slice.release?.();
      return readStoredBatches(partition, { ...range, offset: slice.nextOffset }, withoutAborted);
    }
    const last = slice.chunks.flatMap(batchesOf).slice(-1);
    return { ...slice, chunks: last, sizeBytes: sizeOf(last), aborted: [], isEmptyTail: true };
  };
  const slice = wholeLog.read({ offset, maxBytes, minOneBatch, endOffset });
  return slice instanceof Promise ? slice.then(finish) : finish(slice);
}

const sizeOf = (chunks: readonly Uint8Array[]): number =>
  chunks.reduce((sum, { length }) => sum + length, 0);

/** Runs for every chunk that is sent, so it decodes no headers. */
function hasEmptyBatch(chunk: Uint8Array): boolean {
  const view = new DataView(chunk.buffer, chunk.byteOffset, chunk.byteLength);
  for (let at = 0; at < chunk.length;) {
    if (view.getInt32(at + RECORD_COUNT_AT) === 0) {
      return true;
    }
    at += LOG_OVERHEAD_BYTES + view.getInt32(at + BATCH_LENGTH_AT);
  }
  return false;
}

const batchesOf = (chunk: Uint8Array): Uint8Array[] =>
  Array.from(batchHeaders(chunk), ({ header, position }) =>
    chunk.subarray(position, position + header.sizeBytes),
  );

/** Returns the batches that have records and lie in none of the `dropped` transactions. */
const withRecords = (
  chunks: readonly Uint8Array[],
  dropped: AbortedBatches | undefined,
): Uint8Array[] =>
  chunks.flatMap(batchesOf).filter((batch) => {
    const { baseOffset, isControl, isTransactional, producerId, recordCount } =
      readBatchHeader(batch);
    const isDropped = isTransactional && !isControl && dropped?.has(producerId, baseOffset);
    return recordCount > 0 && !isDropped;
  });

/** Lists each aborted transaction that has records in the chunks, with the first of these. */
function abortedIn(chunks: readonly Uint8Array[], ranges: AbortedBatches): AbortedTransaction[] {
  const found: AbortedTransaction[] = [];
  const awaitingMarker = new Set<number>();
  for (const chunk of chunks) {
    for (const { header } of batchHeaders(chunk)) {
      const { baseOffset, isControl, isTransactional, producerId } = header;
      if (isControl) {
        awaitingMarker.delete(producerId);
      } else if (
        isTransactional &&
        !awaitingMarker.has(producerId) &&
        ranges.has(producerId, baseOffset)
      ) {
        awaitingMarker.add(producerId);
        found.push({ producerId, firstOffset: baseOffset });
      }
    }
  }
  return found;
}
