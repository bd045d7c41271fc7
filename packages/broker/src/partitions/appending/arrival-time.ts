// Retention counts from a record's arrival. It reads the largest timestamp in a batch's header, so the
// leader raises that field for a late batch. Followers, tiers, backups and mirrors copy the field,
// whereas a move or a restore resets a file's time. The records keep their own timestamps.

import { type BatchHeader, patchMaxTimestamp, readBatchHeader } from "@millrace/protocol";
import type { Compute } from "@millrace/runtime";
import type { LogConfig } from "@millrace/storage";

/** A batch may lose this share of the retention. That spares timely batches a new checksum. */
const LATE_SHARE = 0.01;

/** Writes the time of the arrival into a late batch, and returns the header that is stored. */
export function withArrival(
  batch: Uint8Array,
  header: BatchHeader,
  { cleanupPolicy, messageTimestampType, retentionMs }: LogConfig,
  nowMs: number,
  compute: Compute,
): BatchHeader {
  const isLate =
    retentionMs >= 0 &&
    header.maxTimestamp >= 0 &&
    nowMs - header.maxTimestamp > LATE_SHARE * retentionMs;
  if (!isLate || cleanupPolicy === "compact" || messageTimestampType === "LogAppendTime") {
    return header;
  }
  patchMaxTimestamp(batch, 0, { maxTimestamp: Math.floor(nowMs), compute });
  return readBatchHeader(batch, 0);
}
