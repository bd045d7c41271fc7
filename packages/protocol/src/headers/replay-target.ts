// A replayed dead letter can address one consumer group. Two headers say so:
//
// - The target names the topic and the group, and other groups pass over the record. The topic is part
//   of it so that the header means nothing when a handler copies it to a record of another topic.
// - The seal makes all other readers pass over it too. It has a version, and hashes of the key and the
//   value, so it means nothing on another record. Replays up to 0.6.0 have no seal and stay visible,
//   because that release's compaction may have left one as its key's only value.

import { createTextDecoder, createTextEncoder } from "@millrace/runtime";
import { murmur2 } from "../bytes/murmur2.js";
import type { DecodedRecord, RecordHeader } from "../record-batch/record.js";
import {
  REPLAY_ORIGIN_HEADER,
  REPLAY_SEAL_HEADER,
  REPLAY_TARGET_HEADER,
} from "./control-headers.js";

export type RecordContent = Pick<DecodedRecord, "headers" | "key" | "offset" | "value">;

interface Origin {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
}

const SEAL_VERSION = 1;

const encoder = createTextEncoder();
const decoder = createTextDecoder();

export const replayTargetText = (topic: string, groupId: string): string => `${topic}/${groupId}`;

export function replayTargetHeader(topic: string, groupId: string): RecordHeader {
  return { key: REPLAY_TARGET_HEADER, value: encoder.encode(replayTargetText(topic, groupId)) };
}

export const sealOf = (key: Uint8Array | null, value: Uint8Array | null): string =>
  `${SEAL_VERSION}:${key ? murmur2(key) : ""}:${value ? murmur2(value) : ""}`;

export function replaySealHeader(key: Uint8Array | null, value: Uint8Array | null): RecordHeader {
  return { key: REPLAY_SEAL_HEADER, value: encoder.encode(sealOf(key, value)) };
}

/** Whether the record has a seal that fits its key and value. */
export function isSealed({ headers, key, value }: Omit<RecordContent, "offset">): boolean {
  const seal = headers.findLast((header) => header.key === REPLAY_SEAL_HEADER)?.value;
  return seal !== null && seal !== undefined && decoder.decode(seal) === sealOf(key, value);
}

/** Returns the one group for which a record was replayed to this topic; undefined for other records. */
export function replayGroupIn(headers: readonly RecordHeader[], topic: string): string | undefined {
  const value = headers.findLast(({ key }) => key === REPLAY_TARGET_HEADER)?.value;
  const target = value === null || value === undefined ? "" : decoder.decode(value);
  return target.startsWith(`${topic}/`) ? target.slice(topic.length + 1) : undefined;
}

/** The value is `1:TOPIC/PARTITION@OFFSET`, with its version in front. */
export const replayOriginText = ({ offset, partition, topic }: Origin): string =>
  `1:${topic}/${partition}@${offset}`;

/** Returns `PARTITION@OFFSET` if the headers name a failed record of this topic. */
export function replayOriginIn(
  headers: readonly RecordHeader[],
  topic: string,
): string | undefined {
  const value = headers.findLast(({ key }) => key === REPLAY_ORIGIN_HEADER)?.value;
  const [, name, place] =
    /^1:([^/]+)\/(\d{1,10}@\d{1,16})$/.exec(value ? decoder.decode(value) : "") ?? [];
  return name === topic ? place : undefined;
}
