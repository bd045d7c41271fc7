/** Returns the length of all chunks together. */
export function totalBytes(chunks: readonly Uint8Array[]): number {
  let total = 0;
  for (let index = 0; index < chunks.length; index++) {
    total += (chunks[index] as Uint8Array).length;
  }
  return total;
}
