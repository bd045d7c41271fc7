// A record id is the user's own name for a record. It travels as a header, so every client can set it.

import { createTextEncoder } from "@millrace/runtime";
import { murmur2 } from "../bytes/murmur2.js";
import { RECORD_COPY_HEADER, RECORD_ID_HEADER } from "./control-headers.js";
import { isRecordIdHeader } from "./inheritance.js";

/** The longest record id, in bytes of UTF-8. */
export const RECORD_ID_BYTES_MAX = 256;
/** The most record ids in one batch. */
export const BATCH_RECORD_IDS_MAX = 100_000;

interface Named {
  readonly key: string;
}

const copyMark = { key: RECORD_COPY_HEADER, value: new Uint8Array(0) };

/** Returns the headers for a copy of a record. Headers without an id are returned as they are. */
export function headersOfCopy<Header extends Named>(
  headers: readonly Header[],
): readonly (Header | { readonly key: string; readonly value: Uint8Array })[] {
  const needsMark =
    headers.some(({ key }) => key === RECORD_ID_HEADER) &&
    !headers.some(({ key }) => key === RECORD_COPY_HEADER);
  return needsMark ? [...headers, copyMark] : headers;
}

export const withoutRecordId = <Header extends Named>(headers: readonly Header[]): Header[] =>
  headers.filter(({ key }) => !isRecordIdHeader(key));

/** Returns a checksum by which the broker notices that a duplicate has another key or value. */
export const contentChecksum = (key: Uint8Array | null, value: Uint8Array | null): number =>
  (Math.imul(key === null ? 0 : murmur2(key), 31) + (value === null ? 0 : murmur2(value))) >>> 0;

/** UTF-8 takes at most three bytes for a UTF-16 code unit. */
const SURELY_SHORT = RECORD_ID_BYTES_MAX / 3;
const LONE_SURROGATE = /\p{Surrogate}/u;
const encoder = createTextEncoder();

/** Returns why the text is no valid record id. */
export function recordIdProblem(id: string): string | undefined {
  const size = id.length <= SURELY_SHORT ? id.length : encoder.encode(id).length;
  if (size === 0 || size > RECORD_ID_BYTES_MAX) {
    return `expected 1 to ${RECORD_ID_BYTES_MAX} bytes, got ${size}`;
  }
  // UTF-8 would give all such halves the same bytes.
  return LONE_SURROGATE.test(id) ? "expected text, got half of a surrogate pair" : undefined;
}
