// A delayed record as its topic gets it: the same record, sent at the time of its delivery.

import { textBytes } from "@millrace/client-core";
import { partitionForKey, type RecordInput } from "@millrace/protocol";
import { EXPIRY_HEADER, PLACED_BY_KEY_HEADER, TTL_HEADER } from "@millrace/protocol/internal";
import { createTextDecoder } from "@millrace/runtime";
import { type Entry, withMovedExpiry } from "./entry.js";

type Headers = Entry["headers"];

const decoder = createTextDecoder();

/** Returns the headers without those that belong to the envelope. */
export const ownHeaders = (headers: Headers): Headers =>
  headers.filter(({ key }) => key !== PLACED_BY_KEY_HEADER && key !== TTL_HEADER);

/** Returns the headers that are the same before and after the delivery. */
export const lastingHeaders = (headers: Headers): Headers =>
  ownHeaders(headers).filter(({ key }) => key !== EXPIRY_HEADER);

/** Returns the record with that timestamp. Its `ttlMs` begins then, however late that is. */
export function deliveredAt({ dueAtMs, headers, key, value }: Entry, nowMs: number): RecordInput {
  const ttl = headers.findLast((header) => header.key === TTL_HEADER)?.value;
  const ttlMs = ttl ? Number(decoder.decode(ttl)) : Number.NaN;
  if (!Number.isSafeInteger(ttlMs)) {
    // An envelope without that header has the expiry for a delivery on time.
    const lateMs = Math.max(0, nowMs - dueAtMs);
    return { key, value, headers: withMovedExpiry(ownHeaders(headers), lateMs), timestamp: nowMs };
  }
  const expiresAtMs = Math.min(Math.ceil(nowMs + ttlMs), Number.MAX_SAFE_INTEGER);
  const expiry = { key: EXPIRY_HEADER, value: String(expiresAtMs) };
  return { key, value, headers: [...lastingHeaders(headers), expiry], timestamp: nowMs };
}

/** Returns the partition that a send would choose today, unless the sender has chosen one. */
export function partitionAmong(
  { headers, key, label, partition }: Pick<Entry, "headers" | "key" | "label" | "partition">,
  partitionCount: number,
): number {
  const followsKey = headers.some((header) => header.key === PLACED_BY_KEY_HEADER);
  return followsKey
    ? partitionForKey(key ?? textBytes(label?.name ?? ""), partitionCount)
    : partition;
}
