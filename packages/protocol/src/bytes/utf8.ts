// UTF-8 as RFC 3629 has it: no overlong forms, no surrogates, nothing above U+10FFFF.

import { createTextEncoder, encodeUtf8 } from "@millrace/runtime";

/** Up to these lengths a loop beats the platform's encoder: into given memory, and into a new array. */
const SHORT_WRITE = 20;
const SHORT_TEXT = 48;

const encoder = createTextEncoder();

/**
 * Writes `text` from `at` on, where there are three bytes for each of its UTF-16 units, and returns
 * how many bytes it took. Half of a surrogate pair without the other becomes U+FFFD.
 */
export function writeUtf8(bytes: Uint8Array, at: number, text: string): number {
  const { length } = text;
  let index = 0;
  if (length <= SHORT_WRITE) {
    while (index < length) {
      const unit = text.charCodeAt(index);
      if (unit >= 0x80) {
        break;
      }
      bytes[at + index++] = unit;
    }
  }
  return index === length ? length : encodeUtf8(bytes, at, text);
}

/** Returns the text's bytes. A short array lives on the heap, where it is much cheaper than the encoder's. */
export function utf8Of(text: string): Uint8Array {
  if (text.length > SHORT_TEXT) {
    return encoder.encode(text);
  }
  const bytes = new Uint8Array(text.length);
  for (let index = 0; index < text.length; index++) {
    const unit = text.charCodeAt(index);
    if (unit >= 0x80) {
      return encoder.encode(text);
    }
    bytes[index] = unit;
  }
  return bytes;
}

/** Whether `text`, which is ASCII, stands at `start`. */
export function isAscii(bytes: Uint8Array, start: number, text: string): boolean {
  for (let index = 0; index < text.length; index++) {
    if (bytes[start + index] !== text.charCodeAt(index)) {
      return false;
    }
  }
  return true;
}

/** Whether `bytes[start..end)` are UTF-8. */
export function isUtf8(bytes: Uint8Array, start: number, end: number): boolean {
  let at = start;
  while (at < end) {
    const lead = bytes[at] as number;
    if (lead < 0x80) {
      at++;
      continue;
    }
    const length = sequenceBytes(lead);
    if (length === 0 || at + length > end || !isContinued(bytes, at, length)) {
      return false;
    }
    at += length;
  }
  return true;
}

/** Bytes of the sequence a lead byte begins; 0: it begins none. */
function sequenceBytes(lead: number): number {
  if (lead < 0xc2 || lead > 0xf4) {
    return 0;
  }
  if (lead < 0xe0) {
    return 2;
  }
  return lead < 0xf0 ? 3 : 4;
}

function isContinued(bytes: Uint8Array, at: number, length: number): boolean {
  const lead = bytes[at] as number;
  const second = bytes[at + 1] as number;
  if (second < secondMin(lead) || second > secondMax(lead)) {
    return false;
  }
  for (let index = 2; index < length; index++) {
    if (((bytes[at + index] as number) & 0xc0) !== 0x80) {
      return false;
    }
  }
  return true;
}

function secondMin(lead: number): number {
  if (lead === 0xe0) {
    return 0xa0;
  }
  return lead === 0xf0 ? 0x90 : 0x80;
}

function secondMax(lead: number): number {
  if (lead === 0xed) {
    return 0x9f;
  }
  return lead === 0xf4 ? 0x8f : 0xbf;
}
