// Bytes as text, for the keys and values of stores. UTF-8 stays readable, and other bytes become
// base64 behind a marker. Two packed strings are equal exactly when their bytes are.

import { fromBase64, textBytes, toBase64 } from "@millrace/client-core";
import { createTextDecoder } from "@millrace/runtime";

const MARKER = "\u0001";
const decoder = createTextDecoder({ fatal: true });

export function pack(data: Uint8Array | string): string {
  if (typeof data === "string") {
    return pack(textBytes(data));
  }
  try {
    const text = decoder.decode(data);
    // Databases may cut text at a NUL.
    if (!text.startsWith(MARKER) && !text.includes("\0")) {
      return text;
    }
  } catch {
    // The bytes are not UTF-8.
  }
  return MARKER + toBase64(data);
}

/** Returns the content for a record, where text stands for its UTF-8. */
export const unpack = (packed: string): Uint8Array | string =>
  packed.startsWith(MARKER) ? (fromBase64(packed.slice(1)) as Uint8Array) : packed;

export function unpackBytes(packed: string): Uint8Array {
  const content = unpack(packed);
  return typeof content === "string" ? textBytes(content) : content;
}

/** Returns a key that no packed key equals, for an operator's own entries among those of its keys. */
export const reservedKey = (name: string): string => `${MARKER}#${name}`;

export const isReserved = (key: string): boolean => key.startsWith(reservedKey(""));

/** Returns a packed key for a message. */
export function describeKey(packed: string): string {
  const start = packed.slice(0, 100);
  return packed.startsWith(MARKER) ? `with the base64 ${start.slice(1)}` : JSON.stringify(start);
}
