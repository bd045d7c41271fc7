// Finds a loss that a position's own log had before it was copied. The copy has other leader epochs, but
// the same batches, so the time of the batch that the reader has seen last shows it (ADR 30).

import { type BatchHeader, batchHeaders, type Offset, type RequestOf } from "@millrace/protocol";
import { type Partition, UNCOMMITTED } from "../partitions/partition.js";

export type Witness = NonNullable<NonNullable<RequestOf<"checkPositions">["witnesses"]>[number]>;

/** A record that waited in its producer during the loss is this much older than the lost ones at most. */
const IN_FLIGHT_MS = 300_000;

/** Returns the newest timestamp of a log if the present time is no bound for its records. */
export const futureTimestampOf = ({ log }: Partition, nowMs: number): number | undefined =>
  log.newestTimestamp > nowMs ? log.newestTimestamp : undefined;

async function batchAt(partition: Partition, offset: Offset): Promise<BatchHeader | undefined> {
  const slice = await partition.read({
    offset,
    maxBytes: 1,
    minOneBatch: true,
    isolation: UNCOMMITTED,
  });
  const [first] = batchHeaders(slice.chunks[0] ?? new Uint8Array(0));
  slice.release?.();
  return first?.header;
}

/**
 * Resolves to `end` if the log has the records that the reader has seen before it. Otherwise the start of the
 * loss is unknown, and the result lies before every record that can have been written since.
 */
export async function witnessedEnd(
  partition: Partition,
  end: Offset,
  witness: Witness,
  { isCompacted }: { readonly isCompacted: boolean },
): Promise<Offset> {
  const offset = Math.min(witness.offset, end - 1);
  const isStored = offset >= partition.logStartOffset && offset < partition.highWatermark;
  const batch = isStored ? await batchAt(partition, offset) : undefined;
  // Compaction can remove the batch, and leave the later marker of its transaction.
  if (
    batch === undefined ||
    batch.baseOffset >= end ||
    (batch.isControl && batch.baseOffset > offset)
  ) {
    return end;
  }
  const { latest, timestamp } = witness;
  const isSameBatch = offset === witness.offset && timestamp >= 0;
  const isLater = batch.maxTimestamp > (isSameBatch ? timestamp : latest);
  // Compaction can take a batch's newest record.
  if (!isLater && !(isSameBatch && !isCompacted && batch.maxTimestamp < timestamp)) {
    return end;
  }
  const seenMs = timestamp >= 0 ? timestamp : latest;
  const sinceMs = Math.max(0, Math.min(batch.maxTimestamp, seenMs) - IN_FLIGHT_MS);
  const start = await partition.wholeLog.searchStart(sinceMs);
  return Math.max(partition.logStartOffset, Math.min(start, batch.baseOffset, offset));
}
