// A send id names one send of a record that can reach its topic twice: an outbox's row, a delayed record
// or a schedule's run. A restored broker delivers such a record again, at another offset and time.
//
// Handlers and streams pass headers on, so the id begins with a hash of its topic and counts only there.

import { createTextDecoder, createTextEncoder } from "@millrace/runtime";
import { murmur2 } from "../bytes/murmur2.js";
import type { RecordHeader } from "../record-batch/record.js";
import { SEND_ID_HEADER, SEND_TIME_HEADER } from "./control-headers.js";

const encoder = createTextEncoder();
const decoder = createTextDecoder();

export const shortHash = (text: string): string =>
  (murmur2(encoder.encode(text)) >>> 0).toString(36);

export const sendIdText = (topic: string, id: string): string => `${shortHash(topic)}:${id}`;

/** Returns the microseconds in the header `__send.at`. Any client can write that header. */
export function sendTimeIn(headers: readonly RecordHeader[]): number | undefined {
  const value = headers.findLast(({ key }) => key === SEND_TIME_HEADER)?.value;
  const time = value ? Number(decoder.decode(value)) : -1;
  return Number.isSafeInteger(time) && time >= 0 ? time : undefined;
}

/** Returns the send id that was issued for this topic, if the headers have one. */
export function sendIdIn(headers: readonly RecordHeader[], topic: string): string | undefined {
  const value = headers.findLast(({ key }) => key === SEND_ID_HEADER)?.value;
  const text = value ? decoder.decode(value) : undefined;
  return text?.startsWith(sendIdText(topic, "")) ? text : undefined;
}
