// Buffers at the edge of the port: inside Millrace bytes are plain Uint8Arrays.

/**
 * A plain view of what ws delivers (a Buffer, with `binaryType` "nodebuffer"; the other shapes for
 * its types).
 */
export function toUint8Array(data: Buffer | ArrayBuffer | Buffer[]): Uint8Array {
  if (Array.isArray(data)) {
    return toUint8Array(Buffer.concat(data));
  }
  return ArrayBuffer.isView(data)
    ? new Uint8Array(data.buffer, data.byteOffset, data.length)
    : new Uint8Array(data);
}

/** Only smaller messages share memory. Node's pool of 64 KiB would take those below 32 KiB. */
const OWN_MEMORY_BYTES = 4_096;

/** Memory for a message, not cleared. A large one is kept alive by nothing but itself. */
export function messageMemory(bytes: number): Uint8Array {
  return toUint8Array(
    bytes < OWN_MEMORY_BYTES ? Buffer.allocUnsafe(bytes) : Buffer.allocUnsafeSlow(bytes),
  );
}
