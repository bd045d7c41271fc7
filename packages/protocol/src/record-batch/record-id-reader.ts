// Finds the record id and its mark among a record's encoded headers, without decoding the other headers.

import { createTextDecoder, createTextEncoder } from "@millrace/runtime";
import {
  JOB_TOKEN_HEADER,
  RECORD_COPY_HEADER,
  RECORD_ID_HEADER,
  RECORD_MARK_HEADER,
} from "../headers/control-headers.js";
import { type IdMark, parseIdMark } from "../headers/id-mark.js";
import { VarintReader } from "./varint.js";

const idKey = createTextEncoder().encode(RECORD_ID_HEADER);
const copyKey = createTextEncoder().encode(RECORD_COPY_HEADER);
const markKey = createTextEncoder().encode(RECORD_MARK_HEADER);
const tokenKey = createTextEncoder().encode(JOB_TOKEN_HEADER);
const decoder = createTextDecoder();

/** Whether the `length` bytes before the reader's position are `key`. */
export function isBehind(
  { bytes, position }: VarintReader,
  length: number,
  key: Uint8Array,
): boolean {
  if (length !== key.length) {
    return false;
  }
  for (let at = 0; at < length; at++) {
    if (bytes[position - length + at] !== key[at]) {
      return false;
    }
  }
  return true;
}

/** Returns a view of the id in a delayed job's header. `start` is the position of the header count. */
export function readJobToken(
  bytes: Uint8Array,
  start: number,
  end: number,
): Uint8Array | undefined {
  return readHeaderValue(tokenKey, bytes, start, end);
}

/** Returns a view of the value of the last header with this key. */
export function readHeaderValue(
  key: Uint8Array,
  bytes: Uint8Array,
  start: number,
  end: number,
): Uint8Array | undefined {
  const reader = new VarintReader(bytes, start, end);
  let value: Uint8Array | undefined;
  for (let left = reader.readInt(); left > 0 && reader.position < end; left--) {
    const isWanted = isBehind(reader, skipField(reader), key);
    const valueLength = skipField(reader);
    if (isWanted) {
      value = bytes.subarray(reader.position - valueLength, reader.position);
    }
  }
  return value;
}

/**
 * Returns a view of the record's own id; undefined if it has none, or is a copy. The last of several
 * headers counts, and a null value reads as empty. `start` is the position of the header count.
 */
export function readRecordId(
  bytes: Uint8Array,
  start: number,
  end: number,
): Uint8Array | undefined {
  const reader = new VarintReader(bytes, start, end);
  let id: Uint8Array | undefined;
  for (let left = reader.readInt(); left > 0 && reader.position < end; left--) {
    const keyLength = skipField(reader);
    if (isBehind(reader, keyLength, copyKey)) {
      return undefined;
    }
    const isId = isBehind(reader, keyLength, idKey);
    const valueLength = skipField(reader);
    if (isId) {
      id = bytes.subarray(reader.position - valueLength, reader.position);
    }
  }
  return id;
}

/** The encoded headers of one record. `start` is the position of their count. */
export interface EncodedHeaders {
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
}

function findMark(
  { bytes, end, start }: EncodedHeaders,
  id: Uint8Array,
): { readonly mark: IdMark; readonly keyStart: number } | undefined {
  const reader = new VarintReader(bytes, start, end);
  for (let left = reader.readInt(); left > 0 && reader.position < end; left--) {
    const isMark = isBehind(reader, skipField(reader), markKey);
    const keyStart = reader.position - markKey.length;
    const valueLength = skipField(reader);
    if (isMark) {
      const text = decoder.decode(bytes.subarray(reader.position - valueLength, reader.position));
      const mark = parseIdMark(decoder.decode(id), text);
      if (mark !== undefined) {
        return { mark, keyStart };
      }
    }
  }
  return undefined;
}

/** Returns the mark of the record's id; undefined if it has none. */
export const readIdMark = (headers: EncodedHeaders, id: Uint8Array): IdMark | undefined =>
  findMark(headers, id)?.mark;

/** Makes a record with a marked id a copy, by overwriting the name of the mark's header. */
export function turnMarkIntoCopy(headers: EncodedHeaders, id: Uint8Array): void {
  const found = findMark(headers, id);
  if (found !== undefined) {
    headers.bytes.set(copyKey, found.keyStart);
  }
}

export function skipField(reader: VarintReader): number {
  const length = Math.max(0, reader.readInt());
  reader.position += length;
  return length;
}
