// The checks of files that are derived from a log's records: whether they still fit the log, and
// whether the disk has room for them.

import { MillraceError, readBatchHeader } from "@millrace/protocol";
import type { Log } from "../log/log.js";
import type { IndexContext } from "./index-context.js";

/** A file is written only if the disk has room for this many of its size. */
const ROOM_FACTOR = 4;

/** Resolves to 0 if the batch is not on this disk. */
export async function batchCrcAt(log: Log, offset: number): Promise<number> {
  if (offset < log.logStartOffset) {
    return 0;
  }
  const endOffset = log.logEndOffset;
  const slice = await log.read({ offset, endOffset, maxBytes: 1, minOneBatch: true });
  const [chunk] = slice.chunks;
  const crc = chunk === undefined ? 0 : readBatchHeader(chunk).crc;
  slice.release?.();
  return crc;
}

/**
 * Whether the batch before `end` is still the one with this CRC. A log that has lost its end can get
 * other records in the same epoch. Compaction changes CRCs.
 */
export async function hasBatch(log: Log, end: number, crc: number): Promise<boolean> {
  return (
    end <= Math.max(log.cleanedTo, log.logStartOffset) ||
    (await batchCrcAt(log, end - 1).catch(() => undefined)) === crc
  );
}

/** @throws MillraceError `STORAGE_FULL` */
export async function demandRoom(
  { hasDiskRoom, runtime }: IndexContext,
  log: Log,
  bytes: number,
): Promise<void> {
  const available = await runtime.fileSystem.availableBytes(log.directory);
  if (available < ROOM_FACTOR * bytes || !hasDiskRoom()) {
    throw new MillraceError("STORAGE_FULL", "the disk is too full for the index");
  }
}
