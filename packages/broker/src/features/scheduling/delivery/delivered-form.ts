// A delayed record as its topic gets it: the same record, sent at the time of its delivery.

import { textBytes } from "@millrace/client-core";
import {
  EXPIRY_HEADER,
  headersOfCopy,
  MAX_DELAY_HEADER,
  PLACED_BY_KEY_HEADER,
  partitionForKey,
  RECORD_COPY_HEADER,
  type RecordInput,
  TTL_HEADER,
} from "@millrace/protocol";
import { headerText } from "../../../util/header-text.js";
import { type Entry, originOf, withMovedExpiry } from "../waiting/entry.js";

type Headers = Entry["headers"];

const envelopeHeaders = [MAX_DELAY_HEADER, PLACED_BY_KEY_HEADER, TTL_HEADER];

/**
 * Returns the record's headers, without those that belong to the envelope. An id that the envelope
 * lacks was passed on by an SDK of 0.3.0, so the record is a copy.
 */
export function ownHeaders({ headers, label }: Pick<Entry, "headers" | "label">): Headers {
  const own = headers.filter(({ key }) => !envelopeHeaders.includes(key));
  return label?.name ? own : headersOfCopy(own);
}

/** Returns the headers that are the same before and after the delivery. */
export const lastingHeaders = (headers: Headers): Headers =>
  headers.filter(
    ({ key }) => ![...envelopeHeaders, EXPIRY_HEADER, RECORD_COPY_HEADER].includes(key),
  );

/** A delivery vouches for the token of a job without an id. One that is another job's is marked as a copy. */
function withCheckedToken(entry: Entry, headers: Headers): Headers {
  const { jobToken, label } = entry;
  const isCopied = jobToken !== undefined && !label?.name && jobToken !== originOf(entry).token;
  return isCopied && !headers.some(({ key }) => key === RECORD_COPY_HEADER)
    ? [...headers, { key: RECORD_COPY_HEADER, value: new Uint8Array(0) }]
    : headers;
}

/** Returns the record with that timestamp. Its `ttlMs` begins then, however late that is. */
export function deliveredAt(entry: Entry, nowMs: number): RecordInput {
  const { dueAtMs, headers, key, value } = entry;
  const own = withCheckedToken(entry, ownHeaders(entry));
  const ttlMs = Number(headerText(headers, TTL_HEADER));
  if (!Number.isSafeInteger(ttlMs)) {
    // An envelope without that header has the expiry for a delivery on time.
    const lateMs = Math.max(0, nowMs - dueAtMs);
    return { key, value, headers: withMovedExpiry(own, lateMs), timestamp: nowMs };
  }
  const expiresAtMs = Math.min(Math.ceil(nowMs + ttlMs), Number.MAX_SAFE_INTEGER);
  const expiry = { key: EXPIRY_HEADER, value: String(expiresAtMs) };
  const others = own.filter((header) => header.key !== EXPIRY_HEADER);
  return { key, value, headers: [...others, expiry], timestamp: nowMs };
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
