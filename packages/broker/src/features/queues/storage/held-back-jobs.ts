// Counts the acknowledged jobs that an open transaction keeps from the workers.

import { batchHeaders } from "@millrace/protocol";
import { type Partition, UNCOMMITTED } from "../../../partitions/partition.js";

const READ_BYTES = 1024 * 1024;

export interface JobCount {
  readonly count: number;
  /** The count may be too high by this many. */
  readonly unread: number;
}

/**
 * The count is an upper bound beyond one read, and for ended transactions, which may be aborted.
 * @throws MillraceError if the log cannot be read
 */
export async function countHeldBack(partition: Partition): Promise<JobCount> {
  const { highWatermark, lastStableOffset, log, logStartOffset } = partition;
  const offset = Math.max(lastStableOffset, logStartOffset);
  const read = { offset, maxBytes: READ_BYTES, minOneBatch: true, isolation: UNCOMMITTED } as const;
  const slice = await partition.read(read);
  let certain = 0;
  let unread = Math.max(0, highWatermark - slice.nextOffset);
  for (const { header } of slice.chunks.flatMap((chunk) => [...batchHeaders(chunk)])) {
    const { baseOffset, isControl, isTransactional, producerId, recordCount } = header;
    const openFrom = log.producers.transactions.open.get(producerId)?.firstOffset;
    if (!isTransactional) {
      certain += recordCount;
    } else if (!isControl && baseOffset < (openFrom ?? Number.POSITIVE_INFINITY)) {
      unread += recordCount;
    }
  }
  slice.release?.();
  return { count: certain + unread, unread };
}
