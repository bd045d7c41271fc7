// The reason why a tiered partition's oldest segment is still on disk.

import type { Partition } from "../partition.js";

export type EvictionWait =
  "retention" | "segment-roll" | "replication" | "transaction" | "upload" | "local-retention";

/** Returns null if the partition is not tiered, or has no records on disk. */
export function evictionWaitOf(partition: Partition): EvictionWait | null {
  const { highWatermark, lastStableOffset, log, wholeLog } = partition;
  const { localRetention, retentionBytes, retentionMs } = log.config;
  if (localRetention === undefined || log.sizeBytes === 0) {
    return null;
  }
  if (
    localRetention.retentionMs === retentionMs &&
    localRetention.retentionBytes === retentionBytes
  ) {
    return "retention";
  }
  const endOffset = log.segmentSizes[1]?.baseOffset;
  if (endOffset === undefined) {
    return "segment-roll";
  }
  if (highWatermark < endOffset) {
    return "replication";
  }
  if (lastStableOffset < endOffset) {
    return "transaction";
  }
  return (wholeLog.copy?.tier.endOffset ?? 0) < endOffset ? "upload" : "local-retention";
}
