// Finds the record id among a record's encoded headers, without decoding the other headers.

import { createTextEncoder } from "@millrace/runtime";
import { RECORD_COPY_HEADER, RECORD_ID_HEADER } from "../record-id.js";
import { VarintReader } from "./varint.js";

const idKey = createTextEncoder().encode(RECORD_ID_HEADER);
const copyKey = createTextEncoder().encode(RECORD_COPY_HEADER);

/** Whether the `length` bytes before the reader's position are `key`. */
function isBehind({ bytes, position }: VarintReader, length: number, key: Uint8Array): boolean {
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

export const isBehindIdKey = (reader: VarintReader, keyLength: number): boolean =>
  isBehind(reader, keyLength, idKey);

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
    const isId = isBehindIdKey(reader, keyLength);
    const valueLength = skipField(reader);
    if (isId) {
      id = bytes.subarray(reader.position - valueLength, reader.position);
    }
  }
  return id;
}

function skipField(reader: VarintReader): number {
  const length = Math.max(0, reader.readInt());
  reader.position += length;
  return length;
}
