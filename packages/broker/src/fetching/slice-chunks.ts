// Joins the records of a fetch response, for consumers and followers alike.

import type { LogSlice } from "@millrace/storage";

/** Returns the chunks of all slices, in order. `flatMap` would cost several times as much. */
export function chunksOf(slices: readonly (LogSlice | undefined)[]): readonly Uint8Array[] {
  if (slices.length === 1) {
    return slices[0]?.chunks ?? [];
  }
  const chunks: Uint8Array[] = [];
  for (const slice of slices) {
    for (const chunk of slice?.chunks ?? []) {
      chunks.push(chunk);
    }
  }
  return chunks;
}
