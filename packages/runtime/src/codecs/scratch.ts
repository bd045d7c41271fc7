// The buffer into which LZ4 and Snappy write, before they copy the result to its exact size.

/** A larger buffer is not kept. It holds LZ4's largest block, of 4 MiB, and a margin. */
export const SCRATCH_BYTES_MAX = 4.25 * 1024 * 1024;

let kept = new Uint8Array(0);

/** Returns at least `length` bytes with any content. They are valid until the next call. */
export function scratch(length: number): Uint8Array {
  if (length > SCRATCH_BYTES_MAX) {
    return new Uint8Array(length);
  }
  if (length > kept.length) {
    kept = new Uint8Array(length);
  }
  return kept;
}
