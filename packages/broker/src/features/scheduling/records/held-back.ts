// Counts the acknowledged delayed records that an open transaction keeps out of the index.

import { batchHeaders, type TopicId } from "@millrace/protocol";
import type { Compute } from "@millrace/runtime";
import { isAcknowledged } from "../../../partitions/batch-cursor.js";
import { type Partition, UNCOMMITTED } from "../../../partitions/partition.js";
import { type DelayListener, replayBatches } from "../log/delay-log.js";

const READ_BYTES = 1024 * 1024;
/** A transaction may stay open for minutes, and each count reads all that follows it. */
const READS_MAX = 16;

/** @throws MillraceError if the log cannot be read */
export async function countHeldBack(
  partition: Partition,
  compute: Compute,
): Promise<ReadonlyMap<TopicId, number>> {
  const counts = new Map<TopicId, number>();
  const listener: DelayListener = {
    scheduled({ topicId }, { label }) {
      // A rescheduled record is in the index already.
      if (label === undefined || (label.kind === "record" && label.origin === null)) {
        counts.set(topicId, (counts.get(topicId) ?? 0) + 1);
      }
    },
  };
  const end = partition.highWatermark;
  let offset = Math.max(partition.lastStableOffset, partition.logStartOffset);
  for (let reads = 0; offset < end && reads < READS_MAX; reads++) {
    const range = { offset, maxBytes: READ_BYTES, minOneBatch: true };
    const { chunks, nextOffset, release } = await partition.read({
      ...range,
      isolation: UNCOMMITTED,
    });
    const batches = chunks.flatMap((chunk) =>
      [...batchHeaders(chunk)]
        .filter(({ header }) => isAcknowledged(partition, header))
        .map(({ header, position }) => chunk.subarray(position, position + header.sizeBytes)),
    );
    await replayBatches(batches, listener, compute).finally(release);
    offset = nextOffset;
  }
  return counts;
}
