// Appends another log's batches to a partition that this broker leads. Offsets and bytes stay;
// the leader epoch, which lies outside the CRC, becomes this cluster's.

import {
  type BatchHeader,
  batchHeaders,
  deleteHorizonMs,
  MillraceError,
  patchBatchPosition,
} from "@millrace/protocol";
import type { ServerRuntime } from "@millrace/runtime";
import { placeholderBatches } from "@millrace/storage/internal";
import type { Partition } from "../../../partitions/partition.js";
import { fault } from "../problems.js";
import { assertEndsAt } from "./end-rules.js";

export interface AppendOptions {
  readonly runtime: Pick<ServerRuntime, "clock" | "compute">;
  /** Selects the batches; placeholders stand for the others. Default: all. */
  readonly keeps?: (header: BatchHeader) => boolean;
  /** The log reaches at least this offset afterwards, if need be by a placeholder. */
  readonly fillTo?: number;
}

/**
 * Skips the batches that the log has, and fills gaps with placeholders (ADR 6).
 * @throws MillraceError the log's refusal, or a divergence if a batch straddles the log's end
 */
export function appendBatches(
  partition: Partition,
  records: Uint8Array,
  { fillTo = 0, keeps = () => true, runtime }: AppendOptions,
): void {
  const { leaderEpoch, log, traffic } = partition;
  const append = (batches: Uint8Array): void => {
    // The log copies a small part, so that it does not keep the whole response in memory.
    const isBorrowed = batches.length < batches.buffer.byteLength / 2;
    partition.appender.recordIds.fallBehind();
    const outcome = log.appendAsFollower(batches, { leaderEpoch, isBorrowed });
    if (!outcome.ok) {
      throw new MillraceError(outcome.error, outcome.message);
    }
  };
  let run = { from: 0, to: 0, recordCount: 0 };
  let nextOffset = log.logEndOffset;
  const continueAt = (offset: number, position: number): void => {
    if (run.to > run.from) {
      append(records.subarray(run.from, run.to));
      traffic.appended(run.recordCount, run.to - run.from, runtime.clock.nowMs());
    }
    run = { from: position, to: position, recordCount: 0 };
    const gap = { firstOffset: nextOffset, lastOffset: offset - 1, leaderEpoch, maxTimestamp: -1 };
    placeholderBatches(gap, runtime.compute).forEach(append);
  };
  let endOffset = fillTo;
  for (const { header, position } of batchHeaders(records)) {
    const { baseOffset, lastOffset, recordCount, sizeBytes } = header;
    endOffset = Math.max(endOffset, lastOffset + 1);
    if (lastOffset < nextOffset || recordCount === 0 || !keeps(header)) {
      continue;
    }
    if (baseOffset < nextOffset) {
      throw fault("diverged", `the source's batch at offset ${baseOffset} is not the mirror's`);
    }
    if (baseOffset > nextOffset || position !== run.to) {
      continueAt(baseOffset, position);
    }
    patchBatchPosition(records, position, { baseOffset, leaderEpoch });
    run.to += sizeBytes;
    run.recordCount += recordCount;
    nextOffset = lastOffset + 1;
  }
  continueAt(endOffset, 0);
  assertEndsAt(partition, Math.max(nextOffset, endOffset));
}

const isCleaned = (header: BatchHeader): boolean =>
  header.recordCount <= header.lastOffsetDelta || deleteHorizonMs(header) !== undefined;

/** Returns whether two batches with a common offset can be copies of one original. */
export function isSameBatch(one: BatchHeader, other: BatchHeader): boolean {
  if (one.recordCount === 0 || other.recordCount === 0) {
    return true;
  }
  // Compaction changes the CRC, and keeps these fields.
  const fields = ["baseOffset", "lastOffset", "producerId", "baseSequence"] as const;
  return (
    fields.every((field) => one[field] === other[field]) &&
    (one.crc === other.crc || isCleaned(one) || isCleaned(other))
  );
}
