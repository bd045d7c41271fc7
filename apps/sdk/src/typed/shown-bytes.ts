// The form of a key or a header in the JSON of a record or a job.

import { createTextDecoder } from "@millrace/runtime";

const decoder = createTextDecoder();

/** Returns the text, or the bytes themselves if they are no UTF-8, which text would lose. */
export function shownBytes(bytes: Uint8Array | null): string | Uint8Array | null {
  const text = bytes && decoder.decode(bytes);
  return text?.includes("\uFFFD") ? bytes : text;
}
