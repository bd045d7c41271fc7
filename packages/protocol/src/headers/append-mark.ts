// The mark beside an append id says whether the id is the record's own (ADR 52).
//
//   mark                      in a plain batch   in a transaction
//   ------------------------  -----------------  ----------------
//   none                      own                copy
//   "copy"                    copy               copy
//   the batch's producer id   own                own
//   another producer id       own                copy
//
// A client that passes both headers on has another producer id, so its transaction claims no id.

import { createTextDecoder, createTextEncoder } from "@millrace/runtime";
import { APPEND_ID_HEADER, APPEND_MARK_HEADER } from "./control-headers.js";

const COPY = "copy";
/** The bytes that the mark of a copy adds to a record, with the lengths that may grow. */
export const COPY_MARK_BYTES: number = APPEND_MARK_HEADER.length + COPY.length + 4;
/** All marks have one length, so a record's size is known before its producer is. */
const PRODUCER_DIGITS = 11;

const decoder = createTextDecoder();
const copyMark = { key: APPEND_MARK_HEADER, value: createTextEncoder().encode(COPY) };

interface Header {
  readonly key: string;
  readonly value: Uint8Array | string | null;
}

const markOf = (producerId: number): string =>
  producerId.toString(36).padStart(PRODUCER_DIGITS, "0");

function markIn(headers: readonly Header[]): string | undefined {
  const value = headers.findLast(({ key }) => key === APPEND_MARK_HEADER)?.value ?? undefined;
  return typeof value === "object" ? decoder.decode(value) : value;
}

export const isAppendHeader = ({ key }: Pick<Header, "key">): boolean =>
  key === APPEND_ID_HEADER || key === APPEND_MARK_HEADER;

export const hasCopiedAppendId = (headers: readonly Header[]): boolean => markIn(headers) === COPY;

/** Marks an inherited append id as a copy. Headers without one are returned as they are. */
export function withCopiedAppendId<Given extends Header>(
  headers: readonly Given[],
): readonly (Given | typeof copyMark)[] {
  return headers.some(({ key }) => key === APPEND_ID_HEADER)
    ? [...headers.filter(({ key }) => key !== APPEND_MARK_HEADER), copyMark]
    : headers;
}

/** Returns the headers for the last record of an append in this producer's transaction. */
export const transactionalAppendHeaders = (appendId: string, producerId: number): Header[] => [
  { key: APPEND_ID_HEADER, value: appendId },
  { key: APPEND_MARK_HEADER, value: markOf(producerId) },
];

/** Whether the append id among a stored record's headers is its own. */
export const ownsAppendId = (
  headers: readonly Header[],
  batch: { readonly isTransactional: boolean; readonly producerId: number },
): boolean =>
  batch.isTransactional
    ? markIn(headers) === markOf(batch.producerId)
    : !hasCopiedAppendId(headers);
