// The envelope in which a delayed record waits in `__millrace_scheduled`. Its key is described in
// schedule-id.ts, its headers are the record's own, and its value has this layout (big-endian):
//
//    0  version    uint8          21  isDelay    uint8        30  keyLength    int32, -1: null
//    1  topicId    16 bytes       22  timeMs     int64        34  valueLength  int32, -1: null
//   17  partition  int32                                      38  key, value
//
// Version 0 ends there. Version 1 goes on with a label in CBOR.

import { readInt32, readInt64, writeInt32, writeInt64 } from "../bytes/big-endian.js";
import { uuidFromBytes, uuidToBytes } from "../bytes/uuid.js";
import { checkedItem, encodeCbor } from "../cbor/codec.js";
import { ProtocolError, reasonOf } from "../errors.js";
import type { TimestampMs, TopicId } from "../ids.js";
import { type EnvelopeLabel, envelopeLabel } from "./envelope-label.js";

export const SCHEDULED_TOPIC = "__millrace_scheduled";
/** The length of an envelope's key. */
export const ENVELOPE_KEY_BYTES = 16;
/** The longest delay of a record: a leap year. */
export const DELAY_MS_MAX = 366 * 86_400_000;

const TOPIC_ID_AT = 1;
const PARTITION_AT = 17;
const IS_DELAY_AT = 21;
const TIME_AT = 22;
const KEY_LENGTH_AT = 30;
const VALUE_LENGTH_AT = 34;
const CONTENT_AT = 38;

export interface Envelope {
  readonly topicId: TopicId;
  readonly partition: number;
  /** True: `timeMs` counts from the broker's time of the append. False: it counts from 1970. */
  readonly isDelay: boolean;
  readonly timeMs: number;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly label?: EnvelopeLabel | undefined;
}

export function encodeEnvelope(envelope: Envelope): Uint8Array {
  const { key, value } = envelope;
  const valueAt = CONTENT_AT + (key?.length ?? 0);
  const labelAt = valueAt + (value?.length ?? 0);
  const label = envelope.label && encodeCbor(envelope.label, envelopeLabel);
  const bytes = new Uint8Array(labelAt + (label?.length ?? 0));
  bytes[0] = label === undefined ? 0 : 1;
  bytes.set(uuidToBytes(envelope.topicId), TOPIC_ID_AT);
  writeInt32(bytes, PARTITION_AT, envelope.partition);
  bytes[IS_DELAY_AT] = Number(envelope.isDelay);
  writeInt64(bytes, TIME_AT, envelope.timeMs);
  writeInt32(bytes, KEY_LENGTH_AT, key?.length ?? -1);
  writeInt32(bytes, VALUE_LENGTH_AT, value?.length ?? -1);
  bytes.set(key ?? [], CONTENT_AT);
  bytes.set(value ?? [], valueAt);
  bytes.set(label ?? [], labelAt);
  return bytes;
}

/**
 * Returns the envelope, whose key and value are views of `bytes`.
 * @throws ProtocolError `INVALID_RECORD`
 */
export function decodeEnvelope(bytes: Uint8Array): Envelope {
  const keyLength = readInt32(bytes, KEY_LENGTH_AT);
  const valueLength = readInt32(bytes, VALUE_LENGTH_AT);
  const valueAt = CONTENT_AT + Math.max(0, keyLength);
  const timeMs = readInt64(bytes, TIME_AT);
  const labelAt = valueAt + Math.max(0, valueLength);
  const hasLabel = bytes[0] === 1;
  const isWhole = hasLabel ? bytes.length > labelAt : bytes[0] === 0 && bytes.length === labelAt;
  if (!isWhole || !Number.isSafeInteger(timeMs)) {
    throw new ProtocolError(
      "INVALID_RECORD",
      "the value is no version 0 or 1 envelope of a delayed record",
    );
  }
  return {
    topicId: uuidFromBytes(bytes.subarray(TOPIC_ID_AT, PARTITION_AT)),
    partition: readInt32(bytes, PARTITION_AT),
    isDelay: bytes[IS_DELAY_AT] !== 0,
    timeMs,
    key: keyLength < 0 ? null : bytes.subarray(CONTENT_AT, valueAt),
    value: valueLength < 0 ? null : bytes.subarray(valueAt, labelAt),
    label: hasLabel ? decodeLabel(bytes.subarray(labelAt)) : undefined,
  };
}

function decodeLabel(bytes: Uint8Array): EnvelopeLabel {
  try {
    return checkedItem(bytes).as(envelopeLabel, "label");
  } catch (error) {
    throw new ProtocolError(
      "INVALID_RECORD",
      `the label of a delayed record is malformed: ${reasonOf(error)}`,
    );
  }
}

/** Returns the time of delivery of an envelope that the broker appended at `appendedAtMs`. */
export const dueTimeOf = (
  { isDelay, timeMs }: Pick<Envelope, "isDelay" | "timeMs">,
  appendedAtMs: TimestampMs,
): TimestampMs => (isDelay ? appendedAtMs + timeMs : timeMs);

/**
 * A producer that writes records under this epoch never expires by time. The broker delivers
 * delayed records with it, so that neither a long outage nor a jumping clock hides a repeated
 * batch.
 */
export const LASTING_PRODUCER_EPOCH = 32_767;
