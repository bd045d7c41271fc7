// How many records of one partition a run takes in before others of it are done. Each partition has
// its own room, so a backlog keeps no other partition out. Records of slow lanes, one of which had
// to be tried again, have further room, so that they keep no other keys out. Pure.

import type { PartitionProgress } from "./run-task.js";

export interface RunRoomOptions {
  /** Records taken in and not done, without those of slow lanes. Partitions divide this number. */
  readonly maxPendingRecords: number;
  /** Bytes of their keys and values in one partition; one record always fits. */
  readonly maxPendingBytes: number;
  /** In the order by key, the partitions may divide this many bytes instead, to find other keys. */
  readonly maxPrefetchBytes: number;
  readonly orderBy: "key" | "partition";
}

/** A limit at which a partition's next record has to wait. */
export type RunLimit = "read-ahead" | "bytes" | "retrying bytes" | "open records";

/** Slow lanes may always hold this many times as much as the others. */
const SLOW_SHARE = 16;
/** In the order by key, slow lanes may hold this many times `maxPrefetchBytes`. */
export const SLOW_PREFETCH_SHARE = 4;
/** The approximate memory of a waiting record beyond its key and value. */
const RECORD_OVERHEAD_BYTES = 512;
/**
 * Open records of one partition. The finished ranges between them take up to 44,000 bytes of a
 * commit.
 */
export const OPEN_RECORDS_MAX = 4_000;

/**
 * Returns the limit that keeps the partition's next record out, or undefined if that record fits.
 * @param partitionCount the partitions with records that are not done
 */
export function reachedLimit(
  { pendingBytes, pendingRecords, runningCount, slowBytes, slowRecords }: PartitionProgress,
  { maxPendingBytes, maxPendingRecords, maxPrefetchBytes, orderBy }: RunRoomOptions,
  partitionCount: number,
): RunLimit | undefined {
  // However many partitions there are, each has a record ready for the next free handler.
  const records = Math.max(maxPendingRecords / partitionCount, runningCount + 1);
  const shareBytes = orderBy === "key" ? maxPrefetchBytes / partitionCount : 0;
  if (pendingRecords >= OPEN_RECORDS_MAX) {
    return "open records";
  }
  if (pendingRecords - slowRecords >= records) {
    return "read-ahead";
  }
  if (pendingBytes - slowBytes >= Math.max(maxPendingBytes, shareBytes)) {
    return "bytes";
  }
  const fitsAlways =
    slowRecords < records * SLOW_SHARE &&
    slowBytes < (maxPendingBytes * SLOW_SHARE) / partitionCount;
  const slowMemoryBytes = slowBytes + slowRecords * RECORD_OVERHEAD_BYTES;
  return fitsAlways || slowMemoryBytes < shareBytes * SLOW_PREFETCH_SHARE
    ? undefined
    : "retrying bytes";
}
