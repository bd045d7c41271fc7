/** Returns the length of all chunks together. */
export function totalBytes(chunks: readonly Uint8Array[]): number {
  let total = 0;
  for (let index = 0; index < chunks.length; index++) {
    total += (chunks[index] as Uint8Array).length;
  }
  return total;
}

/** Returns one copy of all chunks, back to back. */
export function joined(chunks: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(totalBytes(chunks));
  let position = 0;
  for (const chunk of chunks) {
    bytes.set(chunk, position);
    position += chunk.length;
  }
  return bytes;
}
