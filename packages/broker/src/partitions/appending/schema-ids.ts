// Schema ids in Confluent's wire format: the byte 0 and an int32, or the byte 1 and a GUID. An id
// stands in a header, or else in front of its key or value.

import { schemaIdHeaders } from "@millrace/protocol";

/** A number, or the 32 hexadecimal digits of a GUID. */
export type SchemaId = number | string;

export const idHeaders = schemaIdHeaders;

const hexDigits = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, "0"));

export function idOf(bytes: Uint8Array | null): SchemaId | undefined {
  if (bytes?.[0] === 0 && bytes.length >= 5) {
    const [, first = 0, second = 0, third = 0, fourth = 0] = bytes;
    const id = (first << 24) | (second << 16) | (third << 8) | fourth;
    return id > 0 ? id : undefined;
  }
  return bytes?.[0] === 1 && bytes.length >= 17
    ? bytes.subarray(1, 17).reduce((text, byte) => text + hexDigits[byte], "")
    : undefined;
}
