// Decodes a part of an array as text. Where the platform has Node's `Buffer`, its decoder needs no
// view of that part, which halves the time for a record.

import { createTextDecoder } from "./platform.js";

type Decode = (bytes: Uint8Array, start: number, end: number) => string;
type Slice = (this: Uint8Array, start: number, end: number) => string;

const decoder = createTextDecoder();
const portable: Decode = (bytes, start, end) => decoder.decode(bytes.subarray(start, end));

/** Returns the fastest decoder that `slice` makes possible. Whatever it is, the results are right. */
export function fastestDecode(slice: Slice | undefined): Decode {
  if (slice === undefined) {
    return portable;
  }
  // Transferred memory has no bytes. `slice` would return "" for it, where a view throws.
  const native: Decode = (bytes, start, end) =>
    bytes.length === 0 ? portable(bytes, start, end) : slice.call(bytes, start, end);
  try {
    // An imitation must agree on a byte order mark, a surrogate and an unfinished character.
    const probe = Uint8Array.of(0, 0xef, 0xbb, 0xbf, 0xed, 0xa0, 0x80, 0xf0, 0x9f, 0x98, 0x80);
    return native(probe, 1, 10) === portable(probe, 1, 10) ? native : portable;
  } catch {
    return portable;
  }
}

const platform = globalThis as { Buffer?: { prototype?: { utf8Slice?: Slice } } };

/** Returns the bytes from `start` to `end` as text. Malformed bytes become U+FFFD. */
export const decodeUtf8: Decode = fastestDecode(platform.Buffer?.prototype?.utf8Slice);
