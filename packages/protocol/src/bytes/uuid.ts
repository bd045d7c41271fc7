// UUIDs: 16 bytes on the wire, canonical lower-case text in memory.

import type { MillraceError } from "../errors.js";
import { unwritable } from "../schema-mismatch.js";

function notUuid(text: string): MillraceError {
  return unwritable("", `a UUID, got ${JSON.stringify(text)}`);
}

const hexDigits = Array.from("0123456789abcdef", (digit) => digit.charCodeAt(0));
const HYPHEN = "-".charCodeAt(0);
/** Where the text has a hyphen before the byte's digits. */
const isAfterHyphen = (index: number): boolean =>
  index === 4 || index === 6 || index === 8 || index === 10;

/** The canonical text of 16 bytes. */
export function uuidFromBytes(raw: Uint8Array): string {
  const codes: number[] = [];
  for (let index = 0; index < 16; index++) {
    if (isAfterHyphen(index)) {
      codes.push(HYPHEN);
    }
    const byte = raw[index] as number;
    codes.push(hexDigits[byte >> 4] as number, hexDigits[byte & 15] as number);
  }
  // One call: a text that is put together piece by piece costs more as the key of a map.
  return String.fromCharCode(...codes);
}

/** Value of a hexadecimal digit's character code; -1 for every other. */
function digitValue(code: number): number {
  if (code >= 48 && code <= 57) {
    return code - 48;
  }
  const letter = code | 0x20;
  return letter >= 97 && letter <= 102 ? letter - 87 : -1;
}

/** The byte whose two digits begin at `at`; less than 0 when they are none. */
export const byteOfUuid = (uuid: string, at: number): number =>
  (digitValue(uuid.charCodeAt(at)) << 4) | digitValue(uuid.charCodeAt(at + 1));

const UUID_TEXT_LENGTH = 36;

/**
 * The 16 bytes of a UUID's text.
 * @throws MillraceError `INVALID_ARGUMENT` when it is not one.
 */
export function uuidToBytes(uuid: string): Uint8Array {
  const raw = new Uint8Array(16);
  let at = 0;
  for (let index = 0; index < 16; index++) {
    if (isAfterHyphen(index) && uuid.charCodeAt(at++) !== HYPHEN) {
      throw notUuid(uuid);
    }
    const value = byteOfUuid(uuid, at);
    if (value < 0) {
      throw notUuid(uuid);
    }
    raw[index] = value;
    at += 2;
  }
  if (uuid.length !== UUID_TEXT_LENGTH) {
    throw notUuid(uuid);
  }
  return raw;
}
