// A replayed dead letter can address one consumer group. Two headers say so:
//
// - The target names the topic and the group, and other groups pass over the record. The topic is part
//   of it so that the header means nothing when a handler copies it to a record of another topic.
// - The seal makes all other readers pass over it too. It has a version, and hashes of the key and the
//   value, so it means nothing on another record. Replays up to 0.6.0 have no seal and stay visible,
//   because that release's compaction may have left one as its key's only value.

import { createTextDecoder, createTextEncoder } from "@millrace/runtime";
import { murmur2 } from "../bytes/murmur2.js";
import { readRecordHeaders } from "../record-batch/decode.js";
import type { RecordHeader } from "../record-batch/record.js";
import type { RecordWalker } from "../record-batch/record-walker.js";

export const REPLAY_TARGET_HEADER = "__dlq.replay.for";
export const REPLAY_SEAL_HEADER = "__dlq.replay.seal";

const SEAL_VERSION = 1;
const UNDERSCORE = 0x5f;
const OWN_HEADER_BYTES_MIN = 12;

const encoder = createTextEncoder();
const decoder = createTextDecoder();

export function replayTargetHeader(topic: string, groupId: string): RecordHeader {
  return { key: REPLAY_TARGET_HEADER, value: encoder.encode(`${topic}/${groupId}`) };
}

const sealOf = (key: Uint8Array | null, value: Uint8Array | null): string =>
  [SEAL_VERSION, key && murmur2(key), value && murmur2(value)].join(":");

export function replaySealHeader(key: Uint8Array | null, value: Uint8Array | null): RecordHeader {
  return { key: REPLAY_SEAL_HEADER, value: encoder.encode(sealOf(key, value)) };
}

/** Whether the walker's record has a seal that fits its key and value. */
export function isSealed(record: RecordWalker): boolean {
  const seal = ownHeadersOf(record)?.findLast(({ key }) => key === REPLAY_SEAL_HEADER)?.value;
  if (seal === null || seal === undefined) {
    return false;
  }
  const { bytes, keyLength, keyStart, valueLength, valueStart } = record;
  const key = keyLength < 0 ? null : bytes.subarray(keyStart, keyStart + keyLength);
  const value = valueLength < 0 ? null : bytes.subarray(valueStart, valueStart + valueLength);
  return decoder.decode(seal) === sealOf(key, value);
}

/** Whether readers outside the replay's group pass over the walker's record. */
export const isHiddenReplay = (record: RecordWalker, topic: string): boolean =>
  replayGroupOf(record, topic) !== undefined && isSealed(record);

/** Returns the one group for which a record was replayed to this topic; undefined for other records. */
export function replayGroupIn(headers: readonly RecordHeader[], topic: string): string | undefined {
  const value = headers.findLast(({ key }) => key === REPLAY_TARGET_HEADER)?.value;
  const target = value === null || value === undefined ? "" : decoder.decode(value);
  return target.startsWith(`${topic}/`) ? target.slice(topic.length + 1) : undefined;
}

/** Returns the one group for which the walker's record was replayed to this topic, if any. */
export function replayGroupOf(record: RecordWalker, topic: string): string | undefined {
  const headers = ownHeadersOf(record);
  return headers && replayGroupIn(headers, topic);
}

/**
 * Returns whether compaction must not let the record replace its key's earlier values. A seal alone is
 * enough, because the topic may have been restored under a new name. A tombstone that readers see must
 * delete those values, or they would return when it expires.
 */
export function mayRepeatOldValue(record: RecordWalker, topic: string): boolean {
  return record.valueLength < 0
    ? isHiddenReplay(record, topic)
    : replayGroupOf(record, topic) !== undefined || isSealed(record);
}

/** Returns the record's headers if one of them may be Millrace's own. */
function ownHeadersOf(record: RecordWalker): readonly RecordHeader[] | undefined {
  const { bytes, end, offset } = record;
  const start = record.valueStart + Math.max(0, record.valueLength);
  if (!mayHaveOwnHeader(bytes, start, end)) {
    return undefined;
  }
  try {
    return readRecordHeaders({ bytes, start, end, offset });
  } catch {
    // Malformed headers fail the reader that asks for them, and must not stop compaction.
    return undefined;
  }
}

/** Whether the record was replayed to this topic for another group. */
export function isReplayForOthers(
  headers: readonly RecordHeader[],
  topic: string,
  groupId: string,
): boolean {
  return (replayGroupIn(headers, topic) ?? groupId) !== groupId;
}

/**
 * Looks for the two underscores with which Millrace's own headers begin. That spares nearly all
 * records the parsing.
 */
export function mayHaveOwnHeader(bytes: Uint8Array, start: number, end: number): boolean {
  for (let at = start; at < end - OWN_HEADER_BYTES_MIN; at++) {
    if (bytes[at] === UNDERSCORE && bytes[at + 1] === UNDERSCORE) {
      return true;
    }
  }
  return false;
}
