// The broker's validation of a produced batch: the header, the CRC, and one walk over the records'
// lengths and deltas, so that a wrong count cannot poison a partition. No key or value is looked
// at, except for null keys where the topic is compacted.
//
// `CORRUPT_MESSAGE` means that the bytes are not those whose CRC the sender wrote: they may have
// been damaged on the way. Once the CRC is right, whatever is wrong was sent so, and gets another
// code.

import type { Compute } from "@millrace/runtime";
import { readInt16 } from "../bytes/big-endian.js";
import { isMillraceError, ProtocolError, reasonOf } from "../errors.js";
import type { TimestampMs } from "../ids.js";
import { type BatchHeader, readBatchHeader, readBatchSize } from "./header.js";
import {
  ATTRIBUTES_AT,
  CODEC_MASK,
  codecOf,
  DELETE_HORIZON_BIT,
  RECORDS_AT,
  UNUSED_BITS,
} from "./layout.js";
import { isBatchCrcValid, patchMaxTimestamp, replaceUnusableTimestamps } from "./patch.js";
import { RecordCheck, type RecordLimits, refuse } from "./record-check.js";
import { untimelyText } from "./untimely.js";

export interface ProducedBatchLimits extends RecordLimits {
  readonly compute: Compute;
  /** The topic's `max.message.bytes`: bound of one batch, header included. */
  readonly maxMessageBytes: number;
  /** Whether the batch may belong to a transaction. Default false. */
  readonly mayBeTransactional?: boolean | undefined;
}

/**
 * Checks the batch at `position` and returns its header, whose largest timestamp it corrects. A
 * compressed batch still needs `RecordCheck` over its decompressed records, and its largest
 * timestamp is unverified until then.
 * @throws ProtocolError `CORRUPT_MESSAGE` (size, magic, CRC), `MESSAGE_TOO_LARGE`,
 *   `UNSUPPORTED_COMPRESSION_TYPE`, `INVALID_TIMESTAMP`, `INVALID_RECORD` (everything else).
 */
export function validateProducedBatch(
  bytes: Uint8Array,
  position: number,
  limits: ProducedBatchLimits,
): BatchHeader {
  const sizeBytes = readBatchSize(bytes, position);
  if (sizeBytes > bytes.length - position) {
    throw refuse(
      "CORRUPT_MESSAGE",
      `claims ${sizeBytes} bytes, ${bytes.length - position} are there`,
    );
  }
  if (sizeBytes > limits.maxMessageBytes) {
    throw refuse(
      "MESSAGE_TOO_LARGE",
      `has ${sizeBytes} bytes; the topic takes ${limits.maxMessageBytes} (max.message.bytes)`,
    );
  }
  if (!isBatchCrcValid(bytes, position, limits.compute)) {
    throw refuse("CORRUPT_MESSAGE", "does not have the CRC it claims");
  }
  if (limits.logAppendTimeMs !== undefined) {
    replaceUnusableTimestamps(bytes, position, { ...limits, timestampMs: limits.logAppendTimeMs });
  }
  const header = readSentHeader(bytes, position);
  checkHeader(header, limits);
  if (header.codec === "none") {
    const payload = bytes.subarray(position + RECORDS_AT, position + header.sizeBytes);
    const records = new RecordCheck(header, payload, limits);
    records.advance();
    const { maxTimestamp } = records;
    const batch = position === 0 ? bytes : bytes.subarray(position);
    return withMaxTimestamp(batch, { header, maxTimestamp }, limits);
  }
  return header;
}

/**
 * Writes the records' largest timestamp into a header that claims another, as Kafka does, and
 * returns the true header. kafkajs is wrong when only some records have a timestamp, and Sarama
 * before 1.45.1 writes -1.
 * @throws ProtocolError `INVALID_TIMESTAMP`
 */
export function withMaxTimestamp(
  batch: Uint8Array,
  { header, maxTimestamp }: { readonly header: BatchHeader; readonly maxTimestamp: TimestampMs },
  limits: ProducedBatchLimits,
): BatchHeader {
  if (maxTimestamp === header.maxTimestamp || limits.logAppendTimeMs !== undefined) {
    return header;
  }
  if (!Number.isSafeInteger(maxTimestamp)) {
    throw refuse("INVALID_TIMESTAMP", "has a timestamp too far in the future");
  }
  patchMaxTimestamp(batch, 0, { maxTimestamp, compute: limits.compute });
  const corrected = readBatchHeader(batch, 0);
  checkTimestamps(corrected, limits);
  return corrected;
}

/** The header of a batch whose CRC is right: what is wrong with it is the sender's doing. */
function readSentHeader(bytes: Uint8Array, position: number): BatchHeader {
  const attributes = readInt16(bytes, position + ATTRIBUTES_AT);
  if (codecOf(attributes) === undefined) {
    throw refuse(
      "UNSUPPORTED_COMPRESSION_TYPE",
      `names an unknown compression codec (${attributes & CODEC_MASK})`,
    );
  }
  try {
    return readBatchHeader(bytes, position);
  } catch (error) {
    throw isMillraceError(error) ? new ProtocolError("INVALID_RECORD", reasonOf(error)) : error;
  }
}

function checkHeader(header: BatchHeader, limits: ProducedBatchLimits): void {
  if ((header.attributes & (UNUSED_BITS | DELETE_HORIZON_BIT)) !== 0) {
    throw refuse("INVALID_RECORD", "sets attribute bits that no producer may set");
  }
  if (header.isControl) {
    throw refuse("INVALID_RECORD", "is a control batch, which only brokers write");
  }
  if (header.recordCount === 0 || header.lastOffsetDelta !== header.recordCount - 1) {
    throw refuse(
      "INVALID_RECORD",
      `has ${header.recordCount} records but a last offset delta of ${header.lastOffsetDelta}`,
    );
  }
  if (header.baseOffset !== 0) {
    throw refuse("INVALID_RECORD", `has base offset ${header.baseOffset}; producers write 0`);
  }
  if (!limits.compute.codecs.includes(header.codec)) {
    throw refuse("UNSUPPORTED_COMPRESSION_TYPE", `is compressed with ${header.codec}`);
  }
  checkProducer(header, limits);
  checkTimestamps(header, limits);
}

function checkProducer(header: BatchHeader, limits: ProducedBatchLimits): void {
  if (header.producerId < -1) {
    throw refuse("INVALID_RECORD", `has producer id ${header.producerId}; -1 stands for none`);
  }
  if (header.producerId >= 0 && (header.producerEpoch < 0 || header.baseSequence < 0)) {
    throw refuse("INVALID_RECORD", "names a producer id without an epoch and a sequence number");
  }
  // Without a coordinator that knows of it, the transaction would be open for ever, with readers
  // waiting in front of it.
  if (header.isTransactional && (limits.mayBeTransactional !== true || header.producerId < 0)) {
    throw refuse("INVALID_RECORD", "is transactional, and belongs to no transaction");
  }
}

function checkTimestamps(header: BatchHeader, limits: RecordLimits): void {
  if (header.timestampType === "LogAppendTime") {
    throw refuse("INVALID_TIMESTAMP", "claims LogAppendTime, which only brokers set");
  }
  if (header.maxTimestamp < -1 || header.baseTimestamp < -1) {
    throw refuse("INVALID_TIMESTAMP", "has a timestamp before 1970");
  }
  const { maxTimestampMs = Number.MAX_SAFE_INTEGER } = limits;
  if (header.maxTimestamp > maxTimestampMs) {
    const cause = untimelyText(header.maxTimestamp, maxTimestampMs);
    throw refuse("INVALID_TIMESTAMP", `has a timestamp too far in the future: ${cause}`);
  }
}
