// The text of a record's header.

import type { DecodedRecord } from "@millrace/protocol";
import { createTextDecoder } from "@millrace/runtime";

const decoder = createTextDecoder();

/** The last header with the name counts. Returns undefined if there is none, or its value is null. */
export function headerText(headers: DecodedRecord["headers"], name: string): string | undefined {
  const value = headers.findLast(({ key }) => key === name)?.value;
  return value ? decoder.decode(value) : undefined;
}
