// Decides an append synchronously and in memory, so that offsets and sequence numbers follow the
// order of arrival. All checks come before the first change. Writes nothing.

import {
  type BatchHeader,
  isCommitMarker,
  isMillraceError,
  patchBatchPosition,
  patchLogAppendTime,
  readBatchHeader,
  untimelyText,
  type WireErrorName,
} from "@millrace/protocol";
import type { AppendOptions, AppendOutcome, AppendRefused } from "../log-types.js";
import { type HeldBytes, Hold } from "../state/hold.js";
import type { LogState } from "../state/log-state.js";
import type { ProducerBatch, ProducerUndo, SequencedBatch } from "../state/producer-state.js";
import { SMALL_BYTES_MAX } from "../state/small-copies.js";

export const refused = (error: WireErrorName, message: string): AppendRefused => ({
  ok: false,
  error,
  message,
});

/**
 * Takes the batches into the tail, or returns a refusal (then nothing has changed), or finds that
 * they are there already.
 */
export function decideAppend(
  log: LogState,
  batches: Uint8Array,
  options: AppendOptions,
): AppendOutcome {
  const obstruction = appendObstacle(log, batches.byteLength, options.mayUseReserve === true);
  if (obstruction !== undefined) {
    return obstruction;
  }
  const headers = wholeBatches(batches, options.headers);
  if (headers === undefined) {
    return refused("CORRUPT_MESSAGE", "the bytes are not whole record batches");
  }
  return (
    batchProblem(log, headers, options.leaderEpoch) ??
    checkSequences(log, headers) ??
    accept(log, { offered: batches, headers }, options)
  );
}

/** Why nothing can be appended at the moment, whatever it is. */
export function appendObstacle(
  log: LogState,
  sizeBytes: number,
  mayUseReserve: boolean,
): AppendRefused | undefined {
  const { services, storage, damage } = log;
  if (services.failure !== undefined) {
    return refused("KAFKA_STORAGE_ERROR", services.failure.message);
  }
  if (log.isOffline) {
    return refused("KAFKA_STORAGE_ERROR", "the log is closed");
  }
  if (damage !== undefined) {
    return refused("PARTITION_QUARANTINED", damage);
  }
  if (log.truncations.areUnderWay) {
    return refused("REPLICA_NOT_AVAILABLE", "the log is being truncated");
  }
  if (!services.reserve.isHeld && !mayUseReserve) {
    return refused("STORAGE_FULL", "the disk is full: there is no room for the reserve");
  }
  if (services.queuedBytes > 0 && services.queuedBytes + sizeBytes > storage.queuedBytesMax) {
    return refused("BROKER_OVERLOADED", "too many bytes wait to be written");
  }
  return undefined;
}

function batchProblem(
  log: LogState,
  headers: readonly BatchHeader[],
  leaderEpoch: number,
): AppendRefused | undefined {
  const { config, epochs, runtime } = log;
  if (headers.length === 0) {
    return refused("INVALID_RECORD", "there is no record batch");
  }
  if (leaderEpoch < epochs.latestEpoch) {
    return refused(
      "FENCED_LEADER_EPOCH",
      `the log has leader epoch ${epochs.latestEpoch}, the append ${leaderEpoch}`,
    );
  }
  const nowMs = runtime.clock.nowMs();
  for (const header of headers) {
    if (header.sizeBytes > config.maxMessageBytes) {
      return refused(
        "MESSAGE_TOO_LARGE",
        `the batch has ${header.sizeBytes} bytes; the topic takes ${config.maxMessageBytes} (max.message.bytes)`,
      );
    }
    if (header.sizeBytes > config.segmentBytes) {
      return refused(
        "RECORD_LIST_TOO_LARGE",
        `the batch has ${header.sizeBytes} bytes; a segment takes ${config.segmentBytes} (segment.bytes)`,
      );
    }
    const isTimely =
      config.messageTimestampType === "LogAppendTime" ||
      header.maxTimestamp < 0 ||
      (header.maxTimestamp - nowMs <= config.messageTimestampAfterMaxMs &&
        nowMs - header.maxTimestamp <= config.messageTimestampBeforeMaxMs);
    if (!isTimely) {
      const boundMs =
        header.maxTimestamp > nowMs
          ? nowMs + config.messageTimestampAfterMaxMs
          : nowMs - config.messageTimestampBeforeMaxMs;
      return refused(
        "INVALID_TIMESTAMP",
        `timestamp ${untimelyText(header.maxTimestamp, boundMs)}`,
      );
    }
  }
  return undefined;
}

/** The response to a retry, a refusal, or undefined when all batches are new and in order. */
function checkSequences(log: LogState, headers: readonly BatchHeader[]): AppendOutcome | undefined {
  const { producers } = log;
  const only = headers[0];
  if (only !== undefined && headers.length === 1) {
    return sequenceProblem(log, only);
  }
  const undos: ProducerUndo[] = [];
  let outcome: AppendOutcome | undefined;
  for (const header of headers) {
    outcome = sequenceProblem(log, header);
    if (outcome !== undefined) {
      // Which of them are known already, and which are not, could not be said in one response.
      outcome = outcome.ok
        ? refused("INVALID_RECORD", "a retry must be sent alone, one batch at a time")
        : outcome;
      break;
    }
    const undo = producers.apply(header, 0);
    if (undo !== undefined) {
      undos.push(undo);
    }
  }
  // Only a trial: the real offsets are not known yet.
  for (const undo of undos.reverse()) {
    producers.undo(undo);
  }
  return outcome;
}

/** Returns the sequence problem of a batch that would be appended next. */
function sequenceProblem(log: LogState, header: BatchHeader): AppendOutcome | undefined {
  const sequence = log.producers.check(header);
  switch (sequence.kind) {
    case "refused":
      return refused(sequence.error, sequence.message);
    case "duplicate":
      return duplicate(log, sequence.original);
    case "in order":
      return undefined;
  }
}

function duplicate(log: LogState, original: ProducerBatch): AppendOutcome {
  const isStamped = log.config.messageTimestampType === "LogAppendTime";
  return {
    ok: true,
    baseOffset: original.baseOffset,
    lastOffset: original.lastOffset,
    logAppendTime: isStamped ? original.timestamp : -1,
    isDuplicate: true,
  };
}

function accept(
  log: LogState,
  { offered, headers }: { readonly offered: Uint8Array; readonly headers: readonly BatchHeader[] },
  options: AppendOptions,
): AppendOutcome {
  const { leaderEpoch } = options;
  const { offsets, tail, epochs, producers, config, runtime, services } = log;
  const { bytes: batches, hold } =
    options.isBorrowed === true ? copyOf(log, offered) : { bytes: offered, hold: undefined };
  const baseOffset = offsets.end;
  const nowMs = runtime.clock.nowMs();
  const isStamped = config.messageTimestampType === "LogAppendTime";
  epochs.assign(leaderEpoch, baseOffset);
  let position = 0;
  for (const { sizeBytes } of headers) {
    patchBatchPosition(batches, position, { baseOffset: offsets.end, leaderEpoch });
    if (isStamped) {
      patchLogAppendTime(batches, position, { timestampMs: nowMs, compute: runtime.compute });
    }
    const header = readBatchHeader(batches, position);
    const bytes =
      sizeBytes === batches.byteLength ? batches : batches.subarray(position, position + sizeBytes);
    const undo = producers.apply(withOutcome(header, bytes), nowMs);
    tail.append({ bytes, header, undo, hold: hold?.another() });
    offsets.appended(header.lastOffset + 1);
    position += sizeBytes;
  }
  hold?.release();
  producers.keepNewest(log.storage.producersPerLogMax);
  if (options.mayUseReserve === true) {
    log.mayUseReserveTo = offsets.end;
  }
  services.countQueued(batches.byteLength);
  return {
    ok: true,
    baseOffset,
    lastOffset: offsets.end - 1,
    logAppendTime: isStamped ? nowMs : -1,
    isDuplicate: false,
  };
}

/** A marker's header does not say how its transaction ended; its record does. */
export const withOutcome = (header: BatchHeader, bytes: Uint8Array): SequencedBatch =>
  header.isControl ? { ...header, isCommit: isCommitMarker(bytes, 0, header) } : header;

/** Copies the batches into pooled memory. Small ones share a buffer. */
export function copyOf({ services, storage }: LogState, batches: Uint8Array): HeldBytes {
  const { readBuffers, smallCopies } = services;
  if (batches.byteLength <= SMALL_BYTES_MAX && !storage.spoilsFreeMemory) {
    return smallCopies.copy(batches);
  }
  const copy = readBuffers.take(batches.byteLength);
  copy.bytes.set(batches);
  return { bytes: copy.bytes, hold: Hold.of(copy) };
}

/** The headers of batches back to back; undefined when the bytes are anything else. */
export function wholeBatches(
  batches: Uint8Array,
  parsed: readonly BatchHeader[] | undefined = tryHeaders(batches),
): readonly BatchHeader[] | undefined {
  const sizeBytes = parsed?.reduce((sum, header) => sum + header.sizeBytes, 0);
  return sizeBytes === batches.byteLength ? parsed : undefined;
}

function tryHeaders(batches: Uint8Array): BatchHeader[] | undefined {
  try {
    const headers: BatchHeader[] = [];
    for (let position = 0; position < batches.byteLength;) {
      const header = readBatchHeader(batches, position);
      headers.push(header);
      position += header.sizeBytes;
    }
    return headers;
  } catch (error) {
    if (isMillraceError(error)) {
      return undefined;
    }
    throw error;
  }
}
