// Finds a record's time by its offset, so that a client need not download a batch for it.

import { batchHeaders, MillraceError, type Offset, readBatch } from "@millrace/protocol";
import type { Compute } from "@millrace/runtime";
import type { LogSlice, TimestampOffset } from "@millrace/storage";
import { COMMITTED, type Partition } from "../../partitions/partition.js";

/** One search passes over this many batches without a committed record. */
const BATCHES_MAX = 100;

/**
 * Returns the first committed record from the offset on; undefined if there is none. A search that
 * gives up returns the offset that it has reached, with the timestamp -1.
 * @throws MillraceError `OFFSET_NOT_AVAILABLE` during a download, and the errors of a read
 */
export async function firstRecordFrom(
  partition: Partition,
  from: Offset,
  compute: Compute,
): Promise<TimestampOffset | undefined> {
  const { log, wholeLog } = partition;
  const endOffset = partition.readableEnd(COMMITTED);
  const { maxMessageBytes, maxDecompressedBytes = maxMessageBytes } = log.config;
  const decoding = { compute, maxDecompressedBytes };
  let offset = Math.max(from, partition.logStartOffset);
  for (let count = 0; count < BATCHES_MAX && offset < endOffset; count++) {
    const remote = wholeLog.prepare(offset, "demand");
    if (remote === "loading" || remote === "deferred") {
      // A wait for the store would hold up the connection's other look-ups.
      throw new MillraceError("OFFSET_NOT_AVAILABLE", "the record is being downloaded");
    }
    const slice = await wholeLog.read({
      offset,
      endOffset,
      maxBytes: 1,
      minOneBatch: true,
      view: "committed",
      isLookUp: true,
    });
    const found = await firstIn(slice, offset, decoding).finally(slice.release);
    if (found !== undefined) {
      return found;
    }
    offset = slice.nextOffset;
  }
  return offset < endOffset ? { offset, timestamp: -1 } : undefined;
}

async function firstIn(
  { chunks }: LogSlice,
  from: Offset,
  decoding: Parameters<typeof readBatch>[2],
): Promise<TimestampOffset | undefined> {
  for (const chunk of chunks) {
    for (const { position } of batchHeaders(chunk)) {
      for (const { offset, timestamp } of await readBatch(chunk, position, decoding)) {
        if (offset >= from) {
          return { offset, timestamp };
        }
      }
    }
  }
  return undefined;
}
