// Counts the acknowledged jobs that an open transaction keeps from the workers.

import { batchHeaders } from "@millrace/protocol";
import { isAcknowledged } from "../../../partitions/batch-cursor.js";
import { type Partition, UNCOMMITTED } from "../../../partitions/partition.js";

const READ_BYTES = 1024 * 1024;

export interface JobCount {
  readonly count: number;
  /** The count may be too high by this many. */
  readonly unread: number;
}

/**
 * The count is an upper bound beyond one read.
 * @throws MillraceError if the log cannot be read
 */
export async function countHeldBack(partition: Partition): Promise<JobCount> {
  const { highWatermark, lastStableOffset, logStartOffset } = partition;
  const offset = Math.max(lastStableOffset, logStartOffset);
  const read = { offset, maxBytes: READ_BYTES, minOneBatch: true, isolation: UNCOMMITTED } as const;
  const slice = await partition.read(read);
  let certain = 0;
  const unread = Math.max(0, highWatermark - slice.nextOffset);
  for (const { header } of slice.chunks.flatMap((chunk) => [...batchHeaders(chunk)])) {
    certain += isAcknowledged(partition, header) ? header.recordCount : 0;
  }
  slice.release?.();
  return { count: certain + unread, unread };
}
