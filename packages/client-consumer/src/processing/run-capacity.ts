// How many records of one partition a run takes in before others of it are done. Each partition has
// its own room, so a backlog keeps no other partition out. Records of slow lanes, one of which had
// to be tried again, have further room, so that they keep no other keys out. Pure.

import type { PartitionProgress } from "./run-task.js";

export interface RunRoomOptions {
  /** Records taken in and not done, without those of slow lanes. Partitions divide this number. */
  readonly maxPendingRecords: number;
  /** Bytes of their keys and values in one partition; one record always fits. */
  readonly maxPendingBytes: number;
}

/** Slow lanes may hold this many times as much as the others. Then their partition waits. */
const SLOW_SHARE = 16;
/**
 * Open records of one partition. The finished ranges between them take up to 44,000 bytes of a
 * commit.
 */
const OPEN_RECORDS_MAX = 4_000;

/** Whether another record fits, while `partitionCount` partitions have records that are not done. */
export function hasRoom(
  { pendingBytes, pendingRecords, runningCount, slowBytes, slowRecords }: PartitionProgress,
  { maxPendingBytes, maxPendingRecords }: RunRoomOptions,
  partitionCount: number,
): boolean {
  // However many partitions there are, each has a record ready for the next free handler.
  const records = Math.max(maxPendingRecords / partitionCount, runningCount + 1);
  return (
    pendingRecords < OPEN_RECORDS_MAX &&
    pendingRecords - slowRecords < records &&
    pendingBytes - slowBytes < maxPendingBytes &&
    slowRecords < records * SLOW_SHARE &&
    slowBytes < (maxPendingBytes * SLOW_SHARE) / partitionCount
  );
}
