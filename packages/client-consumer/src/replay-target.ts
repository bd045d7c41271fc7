// A replayed dead letter can address one consumer group. A header names the topic and the group,
// and members of other groups pass over the record. The topic is part of it so that the header
// means nothing when a handler copies it to a record of another topic.

import { type RecordHeader, type RecordWalker, readRecordHeaders } from "@millrace/protocol";
import { createTextDecoder, createTextEncoder } from "@millrace/runtime";

export const REPLAY_TARGET_HEADER = "__dlq.replay.for";

const UNDERSCORE = 0x5f;
const encoder = createTextEncoder();
const decoder = createTextDecoder();

export function replayTargetHeader(topic: string, groupId: string): RecordHeader {
  return { key: REPLAY_TARGET_HEADER, value: encoder.encode(`${topic}/${groupId}`) };
}

/** Whether the walker's record was replayed to this topic for another group. */
export function isForOtherGroup(record: RecordWalker, topic: string, groupId: string): boolean {
  const { bytes, end, offset } = record;
  const start = record.valueStart + Math.max(0, record.valueLength);
  if (!mayHaveHeader(bytes, start, end)) {
    return false;
  }
  const headers = readRecordHeaders({ bytes, start, end, offset });
  const value = headers.findLast(({ key }) => key === REPLAY_TARGET_HEADER)?.value;
  const target = value === null || value === undefined ? "" : decoder.decode(value);
  return target.startsWith(`${topic}/`) && target !== `${topic}/${groupId}`;
}

/** Looks for the two underscores of the name. That spares nearly all records the parsing. */
function mayHaveHeader(bytes: Uint8Array, start: number, end: number): boolean {
  for (let at = start; at < end - REPLAY_TARGET_HEADER.length; at++) {
    if (bytes[at] === UNDERSCORE && bytes[at + 1] === UNDERSCORE) {
      return true;
    }
  }
  return false;
}
