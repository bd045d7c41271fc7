// A replayed dead letter can address one consumer group. A header names the topic and the group,
// and members of other groups pass over the record. The topic is part of it so that the header
// means nothing when a handler copies it to a record of another topic.

import { type RecordHeader, type RecordWalker, readRecordHeaders } from "@millrace/protocol";
import { createTextDecoder, createTextEncoder } from "@millrace/runtime";

export const REPLAY_TARGET_HEADER = "__dlq.replay.for";

const UNDERSCORE = 0x5f;
const OWN_HEADER_BYTES_MIN = 12;
const encoder = createTextEncoder();
const decoder = createTextDecoder();

export function replayTargetHeader(topic: string, groupId: string): RecordHeader {
  return { key: REPLAY_TARGET_HEADER, value: encoder.encode(`${topic}/${groupId}`) };
}

/** Whether the walker's record was replayed to this topic for another group. */
export function isForOtherGroup(record: RecordWalker, topic: string, groupId: string): boolean {
  const { bytes, end, offset } = record;
  const start = record.valueStart + Math.max(0, record.valueLength);
  if (!mayHaveOwnHeader(bytes, start, end)) {
    return false;
  }
  const headers = readRecordHeaders({ bytes, start, end, offset });
  const value = headers.findLast(({ key }) => key === REPLAY_TARGET_HEADER)?.value;
  const target = value === null || value === undefined ? "" : decoder.decode(value);
  return target.startsWith(`${topic}/`) && target !== `${topic}/${groupId}`;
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
