/** Returns a view that is a plain Uint8Array: Buffer's `slice` and `toString` differ from it. */
export const plain = (buffer: Buffer): Uint8Array =>
  new Uint8Array(buffer.buffer, buffer.byteOffset, buffer.length);
