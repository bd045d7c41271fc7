// A replayed dead letter can address one consumer group. A header names the topic and the group,
// and members of other groups pass over the record. The topic is part of it so that the header
// means nothing when a handler copies it to a record of another topic.

import { createTextDecoder, createTextEncoder } from "@millrace/runtime";
import type { RecordHeader } from "./record-batch/record.js";

export const REPLAY_TARGET_HEADER = "__dlq.replay.for";

const encoder = createTextEncoder();
const decoder = createTextDecoder();

export function replayTargetHeader(topic: string, groupId: string): RecordHeader {
  return { key: REPLAY_TARGET_HEADER, value: encoder.encode(`${topic}/${groupId}`) };
}

/** Whether the record was replayed to this topic for another group. */
export function isReplayForOthers(
  headers: readonly RecordHeader[],
  topic: string,
  groupId: string,
): boolean {
  const value = headers.findLast(({ key }) => key === REPLAY_TARGET_HEADER)?.value;
  const target = value === null || value === undefined ? "" : decoder.decode(value);
  return target.startsWith(`${topic}/`) && target !== `${topic}/${groupId}`;
}
