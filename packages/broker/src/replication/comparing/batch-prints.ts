// Identifies a batch, so that two replicas can tell whether they hold the same one. Leader epochs
// alone cannot tell that after the metadata has been set back, because an epoch is then used twice.

import {
  type BatchHeader,
  batchHeaders,
  deleteHorizonMs,
  type LeaderEpoch,
  type Offset,
} from "@millrace/protocol";
import { joined } from "@millrace/runtime";
import type { Log } from "@millrace/storage";

export interface BatchPrint {
  readonly baseOffset: Offset;
  readonly leaderEpoch: LeaderEpoch;
  /** -1: compaction or a repair has rewritten the batch. */
  readonly crc: number;
}

/**
 * Reads and verifies the batch that holds the offset before `endOffset`; null if the log has none.
 * @throws MillraceError `CORRUPT_MESSAGE`, which quarantines the log
 */
export async function printBefore(log: Log, endOffset: Offset): Promise<BatchPrint | null> {
  if (endOffset <= log.logStartOffset || endOffset > log.logEndOffset) {
    return null;
  }
  if (log.lastBatchAtStart?.lastOffset === endOffset - 1) {
    return printOf(log.lastBatchAtStart);
  }
  const slice = await log.read({
    offset: endOffset - 1,
    endOffset: log.logEndOffset,
    maxBytes: 1,
    minOneBatch: true,
  });
  const [first] = batchHeaders(joined(slice.chunks));
  slice.release?.();
  return first === undefined ? null : printOf(first.header);
}

function printOf(header: BatchHeader): BatchPrint {
  const { baseOffset, crc, lastOffsetDelta, leaderEpoch, recordCount } = header;
  const isRewritten = recordCount <= lastOffsetDelta || deleteHorizonMs(header) !== undefined;
  return { baseOffset, leaderEpoch, crc: isRewritten ? -1 : crc };
}

/** `unknown`: the epochs differ, so they decide what is truncated. */
export function comparePrints(
  one: BatchPrint,
  other: BatchPrint,
): "equal" | "different" | "unknown" {
  if (one.leaderEpoch !== other.leaderEpoch) {
    return "unknown";
  }
  const isSame = one.baseOffset === other.baseOffset && one.crc === other.crc;
  return isSame || one.crc < 0 || other.crc < 0 ? "equal" : "different";
}
