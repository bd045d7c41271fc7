// A replayed dead letter can address one consumer group. A header names the topic and the group,
// and all other readers pass over the record. The topic is part of it so that the header
// means nothing when a handler copies it to a record of another topic.

import { createTextDecoder, createTextEncoder } from "@millrace/runtime";
import { readRecordHeaders } from "./record-batch/decode.js";
import type { RecordHeader } from "./record-batch/record.js";
import type { RecordWalker } from "./record-batch/record-walker.js";

export const REPLAY_TARGET_HEADER = "__dlq.replay.for";

const UNDERSCORE = 0x5f;
const OWN_HEADER_BYTES_MIN = 12;

const encoder = createTextEncoder();
const decoder = createTextDecoder();

export function replayTargetHeader(topic: string, groupId: string): RecordHeader {
  return { key: REPLAY_TARGET_HEADER, value: encoder.encode(`${topic}/${groupId}`) };
}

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
 * Returns whether compaction must not let the record replace its key's earlier values. A header that
 * names another topic may be that of a topic which was restored under a new name, so the earlier value
 * stays then too. A forwarded tombstone must still delete it.
 */
export function mayRepeatOldValue(record: RecordWalker, topic: string): boolean {
  return record.valueLength < 0
    ? replayGroupOf(record, topic) !== undefined
    : ownHeadersOf(record)?.some(({ key }) => key === REPLAY_TARGET_HEADER) === true;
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
