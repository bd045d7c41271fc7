// Encodes a text into a part of an array. Where the platform has Node's `Buffer`, its encoder needs
// no view of that part and no object for the result, which halves the time for a record.

import { createTextEncoder } from "./platform.js";

type Encode = (bytes: Uint8Array, at: number, text: string) => number;
type Write = (this: Uint8Array, text: string, at: number) => number;

const encoder = createTextEncoder();
const portable: Encode = (bytes, at, text) => encoder.encodeInto(text, bytes.subarray(at)).written;

/** An imitation must agree on a byte order mark, a Latin-1 letter, a pair and lone surrogates. */
function probe(encode: Encode): string {
  const bytes = new Uint8Array(20);
  return `${encode(bytes, 1, "\ufeff\xe9\ud800a\ud83d\ude00\udc00")} ${bytes.join()}`;
}

/** Returns the fastest encoder that `write` makes possible. Whatever it is, the results are right. */
export function fastestEncode(write: Write | undefined): Encode {
  if (write === undefined) {
    return portable;
  }
  // A length as the third argument would make the call slower than `encodeInto`.
  const native: Encode = (bytes, at, text) => write.call(bytes, text, at);
  try {
    return probe(native) === probe(portable) ? native : portable;
  } catch {
    return portable;
  }
}

const platform = globalThis as { Buffer?: { prototype?: { write?: Write } } };

/** Writes the text from `at` on, and returns the number of its bytes. A lone surrogate becomes U+FFFD. */
export const encodeUtf8: Encode = fastestEncode(platform.Buffer?.prototype?.write);
