// Appends the batches that a follower fetched from its leader. Offsets, epochs and timestamps are
// the leader's and stay as they are; what a CRC leaves out is checked here, so that no response of
// a confused leader makes a hole in the log. All checks come before the first change. Writes
// nothing.

import {
  type BatchHeader,
  isBatchCrcValid,
  isPlaceholder,
  placeholderBatches,
} from "@millrace/protocol";
import type { AppendOutcome, AppendRefused, FollowerAppendOptions } from "../log-types.js";
import type { LogState } from "../state/log-state.js";
import { appendObstacle, copyOf, refused, wholeBatches, withOutcome } from "./append-decision.js";

/** Takes the leader's batches into the tail, or returns a refusal; then nothing has changed. */
export function decideFollowerAppend(
  log: LogState,
  fetched: Uint8Array,
  options: FollowerAppendOptions,
): AppendOutcome {
  const fetchedHeaders = wholeBatches(fetched);
  const batches = withoutOverlap(log, fetched, fetchedHeaders?.[0]);
  const obstruction = appendObstacle(log, batches.byteLength, options.mayUseReserve === true);
  if (obstruction !== undefined) {
    return obstruction;
  }
  const headers = batches === fetched ? fetchedHeaders : wholeBatches(batches);
  if (headers === undefined) {
    return refused("CORRUPT_MESSAGE", "the bytes are not whole record batches");
  }
  return (
    sequenceProblem(log, headers, options) ??
    crcProblem(log, batches, headers) ??
    accept(log, { batches, headers }, options)
  );
}

/**
 * The leader's log cleaner joins the offsets of batches that went under one empty batch, which may
 * begin before this log's end: the rest of it is as good (ADR 6).
 */
function withoutOverlap(
  log: LogState,
  fetched: Uint8Array,
  first: BatchHeader | undefined,
): Uint8Array {
  const { end } = log.offsets;
  if (first === undefined || !isPlaceholder(first) || first.baseOffset >= end) {
    return fetched;
  }
  const { lastOffset, leaderEpoch, maxTimestamp, sizeBytes } = first;
  const { compute } = log.runtime;
  // One that ends before the log does is left to the check of the sequence.
  const isGenuine = lastOffset >= end && isBatchCrcValid(fetched, 0, compute);
  const [rest] = isGenuine
    ? placeholderBatches({ firstOffset: end, lastOffset, leaderEpoch, maxTimestamp }, compute)
    : [];
  if (rest === undefined) {
    return fetched;
  }
  const batches = fetched.slice(sizeBytes - rest.length);
  batches.set(rest);
  return batches;
}

/**
 * Each batch follows the one before in offset and epoch, and none is of an epoch that the fetch was
 * not made in.
 */
function sequenceProblem(
  log: LogState,
  headers: readonly BatchHeader[],
  options: FollowerAppendOptions,
): AppendRefused | undefined {
  if (headers.length === 0) {
    return refused("INVALID_RECORD", "there is no record batch");
  }
  let nextOffset = log.offsets.end;
  let epoch = log.epochs.latestEpoch;
  for (const { baseOffset, lastOffset, leaderEpoch } of headers) {
    const follows =
      baseOffset === nextOffset || (options.mayHaveGaps === true && baseOffset > nextOffset);
    if (!follows) {
      return refused(
        "OFFSET_OUT_OF_RANGE",
        `the leader's batch begins at offset ${baseOffset}, ${nextOffset} is next`,
      );
    }
    if (leaderEpoch < epoch || leaderEpoch < 0) {
      return refused(
        "FENCED_LEADER_EPOCH",
        `the leader's batch at offset ${baseOffset} has leader epoch ${leaderEpoch}, the log has ${epoch}`,
      );
    }
    if (leaderEpoch > options.leaderEpoch) {
      return refused(
        "UNKNOWN_LEADER_EPOCH",
        `the leader's batch at offset ${baseOffset} has leader epoch ${leaderEpoch}, it was fetched in ${options.leaderEpoch}`,
      );
    }
    nextOffset = lastOffset + 1;
    epoch = leaderEpoch;
  }
  return undefined;
}

function crcProblem(
  log: LogState,
  batches: Uint8Array,
  headers: readonly BatchHeader[],
): AppendRefused | undefined {
  let position = 0;
  for (const { baseOffset, sizeBytes } of headers) {
    if (!isBatchCrcValid(batches, position, log.runtime.compute)) {
      return refused(
        "CORRUPT_MESSAGE",
        `the leader's batch at offset ${baseOffset} does not have the CRC it claims`,
      );
    }
    position += sizeBytes;
  }
  return undefined;
}

function accept(
  log: LogState,
  { batches, headers }: { readonly batches: Uint8Array; readonly headers: readonly BatchHeader[] },
  options: FollowerAppendOptions,
): AppendOutcome {
  const { offsets, tail, epochs, producers, runtime, services } = log;
  const nowMs = runtime.clock.nowMs();
  const { bytes: own, hold } =
    options.isBorrowed === true ? copyOf(log, batches) : { bytes: batches, hold: undefined };
  const baseOffset = headers[0]?.baseOffset ?? offsets.end;
  const { isCached } = options;
  let position = 0;
  for (const header of headers) {
    epochs.assign(header.leaderEpoch, header.baseOffset);
    const bytes = headers.length === 1 ? own : own.subarray(position, position + header.sizeBytes);
    const undo = producers.apply(withOutcome(header, bytes), nowMs);
    tail.append({ bytes, header, undo, hold: hold?.another(), isCached });
    offsets.appended(header.lastOffset + 1);
    position += header.sizeBytes;
  }
  hold?.release();
  if (options.mayUseReserve === true) {
    log.mayUseReserveTo = offsets.end;
  }
  producers.keepNewest(log.storage.producersPerLogMax);
  services.countQueued(batches.byteLength);
  const lastOffset = offsets.end - 1;
  return { ok: true, baseOffset, lastOffset, logAppendTime: -1, isDuplicate: false };
}
