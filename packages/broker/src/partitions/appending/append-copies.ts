// Appends another log's batches to a partition that this broker leads. Offsets and bytes stay;
// the leader epoch, which lies outside the CRC, becomes this cluster's.

import {
  type BatchHeader,
  batchHeaders,
  lacksRecords,
  MillraceError,
  patchBatchPosition,
} from "@millrace/protocol";
import type { ServerRuntime } from "@millrace/runtime";
import { assertInvariant } from "@millrace/runtime";
import { placeholderBatches } from "@millrace/storage";
import type { Partition } from "../partition.js";

export interface AppendOptions {
  readonly runtime: Pick<ServerRuntime, "clock" | "compute">;
  /** Selects the batches; placeholders stand for the others. Default: all. */
  readonly keeps?: (header: BatchHeader) => boolean;
  /** The log reaches at least this offset afterwards, if need be by a placeholder. */
  readonly fillTo?: number;
  /** Returns the error for a batch that straddles the log's end. By default that is a bug. */
  readonly mismatch?: (baseOffset: number) => Error;
}

/**
 * Skips the batches that the log has, and fills gaps with placeholders (ADR 6).
 * Returns the leader epoch that the last batch had in its source; undefined without a batch.
 * @throws MillraceError the log's refusal
 */
export function appendCopies(
  partition: Partition,
  records: Uint8Array,
  { fillTo = 0, keeps = () => true, mismatch, runtime }: AppendOptions,
): number | undefined {
  const { leaderEpoch, log, traffic } = partition;
  partition.names.forgetVersions();
  const append = (batches: Uint8Array): void => {
    // The log copies a small part, so that it does not keep the whole response in memory.
    const isBorrowed = batches.length < batches.buffer.byteLength / 2;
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
  let sourceEpoch: number | undefined;
  for (const { header, position } of batchHeaders(records)) {
    const { baseOffset, lastOffset, recordCount, sizeBytes } = header;
    endOffset = Math.max(endOffset, lastOffset + 1);
    sourceEpoch = header.leaderEpoch;
    // An empty batch of duplicates is copied, because a placeholder would stand for lost records.
    const isGap = recordCount === 0 && (lacksRecords(header) || baseOffset < nextOffset);
    if (lastOffset < nextOffset || isGap || !keeps(header)) {
      continue;
    }
    if (baseOffset < nextOffset && mismatch !== undefined) {
      throw mismatch(baseOffset);
    }
    assertInvariant(baseOffset >= nextOffset, "a copy ends between two batches", { baseOffset });
    if (baseOffset > nextOffset || position !== run.to) {
      continueAt(baseOffset, position);
    }
    patchBatchPosition(records, position, { baseOffset, leaderEpoch });
    run.to += sizeBytes;
    run.recordCount += recordCount;
    nextOffset = lastOffset + 1;
  }
  continueAt(endOffset, 0);
  const expected = Math.max(nextOffset, endOffset);
  const details = { topic: log.topic, partition: log.partition, end: log.logEndOffset, expected };
  assertInvariant(log.logEndOffset === expected, "a copy has its source's offsets", details);
  return sourceEpoch;
}
