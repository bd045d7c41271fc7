// Reads one partition's part of a fetch answer into the partition's state. Pure.

import { errorFromItem } from "@millrace/client-core";
import { batchHeaders, MillraceError, type ResponseOf } from "@millrace/protocol";
import type { PartitionState } from "../partitions/partition-state.js";
import type { PrefetchBuffer } from "./prefetch-buffer.js";

export type FetchedPartition = ResponseOf<"fetch">["partitions"][number];

/** Returns the error that the broker answered with for this partition, or takes its part in. */
export function applyFetched(
  state: PartitionState,
  entry: FetchedPartition,
  records: Uint8Array,
  buffer: PrefetchBuffer,
): MillraceError | undefined {
  if (entry.errorCode !== 0) {
    const { damageEndOffset } = entry;
    return errorFromItem(entry, damageEndOffset >= 0 ? { damageEndOffset } : {});
  }
  if (entry.divergingEpoch >= 0) {
    state.truncatedTo = state.epochs.commonEnd(entry.divergingEpoch, entry.divergingEndOffset);
    return new MillraceError("OFFSET_OUT_OF_RANGE", "the log lost records that were fetched");
  }
  state.contact.succeeded();
  state.confirmedIn ??= state.leaderEpoch;
  state.highWatermark = entry.highWatermark;
  state.logStartOffset = entry.logStartOffset;
  if (records.length === 0) {
    return undefined;
  }
  const end = endOffsetOf(records, state);
  // Not one batch can be told from the next: the reader will say so when it gets there.
  state.isUnreadable = end === undefined;
  state.fetchOffset = Math.max(state.fetchOffset, end ?? state.fetchOffset);
  buffer.add(state, records);
  return undefined;
}

/** The offset behind the last whole batch. */
function endOffsetOf(
  records: Uint8Array,
  { epochs, fetchOffset }: PartitionState,
): number | undefined {
  let end: number | undefined;
  try {
    for (const { header } of batchHeaders(records)) {
      // A fetch by keys leaves batches out, and the epoch may have begun among those.
      epochs.add(header.leaderEpoch, Math.min(header.baseOffset, end ?? fetchOffset));
      end = header.lastOffset + 1;
    }
    return end;
  } catch {
    // Damaged in the middle: what comes before is readable, and the reader stops at the damage.
    return undefined;
  }
}
