// The names under which a broker's index finds a record (ADR 47).

import { createTextEncoder, joined } from "@millrace/runtime";
import {
  APPEND_ID_HEADER,
  JOB_TOKEN_HEADER,
  LETTER_OFFSET_HEADER,
  RECORD_COPY_HEADER,
  RECORD_ID_HEADER,
  RECORD_MARK_HEADER,
} from "../headers/control-headers.js";
import { type EncodedHeaders, isBehind, readIdMark, skipField } from "./record-id-reader.js";
import type { RecordWalker } from "./record-walker.js";
import { VarintReader } from "./varint.js";

/** Index files store these numbers. */
export const nameKinds = {
  /** A record's own id, unless it is a `requestKey`. */
  id: 0,
  /** An id that is an `Idempotency-Key`. Any number of different requests can share it. */
  requestKey: 1,
  /** Such an id together with its request's digest. */
  request: 2,
  /** The id of a copy, or the token of a delayed job. Neither makes a record a duplicate. */
  alias: 3,
  /** The value of `LETTER_OFFSET_HEADER`. */
  letter: 4,
  /** The record's key, on a topic with `key.index`. */
  key: 5,
  /** The id of an append together with its key, on such a topic. */
  append: 6,
  /** The empty name, for a batch of such a topic that lacks some of its records. */
  missing: 7,
} as const;

export interface RecordNameCollector {
  /** The name's bytes are valid only during the call. */
  add(name: Uint8Array, kind: number, offset: number): void;
}

const encoder = createTextEncoder();
const idKey = encoder.encode(RECORD_ID_HEADER);
const copyKey = encoder.encode(RECORD_COPY_HEADER);
const markKey = encoder.encode(RECORD_MARK_HEADER);
const tokenKey = encoder.encode(JOB_TOKEN_HEADER);
const letterKey = encoder.encode(LETTER_OFFSET_HEADER);
const appendKey = encoder.encode(APPEND_ID_HEADER);
/** Only the mark of a request has a colon. */
const COLON = 0x3a;

export const requestName = (id: Uint8Array, digest: string): Uint8Array =>
  joined([id, encoder.encode(digest)]);

export const appendName = (key: Uint8Array, appendId: Uint8Array): Uint8Array =>
  joined([key, appendId]);

/** Whether the key before the reader's position is that of a header with a name. */
export const isBehindNameKey = (reader: VarintReader, keyLength: number): boolean =>
  isBehind(reader, keyLength, idKey) ||
  isBehind(reader, keyLength, tokenKey) ||
  isBehind(reader, keyLength, appendKey) ||
  isBehind(reader, keyLength, letterKey);

/** Passes on a record's names. */
export function collectNames(
  headers: NameHeaders,
  offset: number,
  names: RecordNameCollector,
): void {
  const { id, isCopy, letter, mayBeRequest, token } = headers;
  if (id !== undefined) {
    const mark = mayBeRequest && !isCopy ? readIdMark(headers, id) : undefined;
    if (mark?.rule === "request") {
      names.add(id, nameKinds.requestKey, offset);
      names.add(requestName(id, mark.digest), nameKinds.request, offset);
    } else {
      names.add(id, isCopy ? nameKinds.alias : nameKinds.id, offset);
    }
  }
  if (token !== undefined) {
    names.add(token, nameKinds.alias, offset);
  }
  if (letter !== undefined) {
    names.add(letter, nameKinds.letter, offset);
  }
}

/** The scheme of the index files. Any change to the names of a record needs a new `id`. */
export const recordNames = {
  id: 1,
  collect(
    { bytes, end, offset, valueLength, valueStart }: RecordWalker,
    names: RecordNameCollector,
  ): void {
    const start = valueStart + Math.max(0, valueLength);
    // A record without headers has only their count.
    if (end - start > 1) {
      collectNames(readNameHeaders(bytes, start, end), offset, names);
    }
  },
} as const;

/** The scheme of a topic with `key.index`. */
export const keyedRecordNames = {
  id: 3,
  missingKind: nameKinds.missing,
  collect(record: RecordWalker, names: RecordNameCollector): void {
    const { bytes, end, keyLength, keyStart, offset, valueLength, valueStart } = record;
    const start = valueStart + Math.max(0, valueLength);
    const headers = end - start > 1 ? readNameHeaders(bytes, start, end) : undefined;
    if (headers !== undefined) {
      collectNames(headers, offset, names);
    }
    if (keyLength >= 0) {
      collectKeyNames(bytes.subarray(keyStart, keyStart + keyLength), headers, offset, names);
    }
  },
} as const;

/** Passes on the names that only a topic with `key.index` has. */
export function collectKeyNames(
  key: Uint8Array,
  headers: NameHeaders | undefined,
  offset: number,
  names: RecordNameCollector,
): void {
  names.add(key, nameKinds.key, offset);
  if (headers?.appendId !== undefined) {
    names.add(appendName(key, headers.appendId), nameKinds.append, offset);
  }
}

export interface NameHeaders extends EncodedHeaders {
  id: Uint8Array | undefined;
  token: Uint8Array | undefined;
  letter: Uint8Array | undefined;
  appendId: Uint8Array | undefined;
  isCopy: boolean;
  mayBeRequest: boolean;
}

/** Of several headers with one key, the last counts. `start` is the position of their count. */
export function readNameHeaders(bytes: Uint8Array, start: number, end: number): NameHeaders {
  const reader = new VarintReader(bytes, start, end);
  const found: NameHeaders = {
    bytes,
    start,
    end,
    id: undefined,
    token: undefined,
    letter: undefined,
    appendId: undefined,
    isCopy: false,
    mayBeRequest: false,
  };
  for (let left = reader.readInt(); left > 0 && reader.position < end; left--) {
    const keyLength = skipField(reader);
    if (isBehind(reader, keyLength, idKey)) {
      found.id = readField(reader);
    } else if (isBehind(reader, keyLength, markKey)) {
      found.mayBeRequest = skipsColon(reader) || found.mayBeRequest;
    } else if (isBehind(reader, keyLength, tokenKey)) {
      found.token = readField(reader);
    } else if (isBehind(reader, keyLength, letterKey)) {
      found.letter = readField(reader);
    } else if (isBehind(reader, keyLength, appendKey)) {
      found.appendId = readField(reader);
    } else {
      found.isCopy ||= isBehind(reader, keyLength, copyKey);
      skipField(reader);
    }
  }
  return found;
}

function readField(reader: VarintReader): Uint8Array {
  const length = skipField(reader);
  return reader.bytes.subarray(reader.position - length, reader.position);
}

/** Skips a field, and returns whether it has a colon. That is much cheaper than parsing a mark. */
function skipsColon(reader: VarintReader): boolean {
  const length = skipField(reader);
  const { bytes, end, position } = reader;
  for (let at = position - length; at < Math.min(position, end); at++) {
    if (bytes[at] === COLON) {
      return true;
    }
  }
  return false;
}
