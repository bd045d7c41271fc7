// Copies of small batches, side by side in pooled chunks of memory: a buffer of its own for each, of
// thousands a second, costs more than the copying. A chunk returns to the pool with the last hold on
// any of its copies. The tail drops batches in about the order in which they came, whatever log
// they are of, so the copies of a chunk go together.

import type { BufferPool } from "@millrace/runtime";
import { type HeldBytes, Hold } from "./hold.js";

const CHUNK_BYTES = 64 * 1024;
/** A larger batch gets a buffer of its own, or too much of a chunk would be left over. */
export const SMALL_BYTES_MAX = CHUNK_BYTES / 4;

export class SmallCopies {
  readonly #pool: BufferPool;
  #chunk: HeldBytes | undefined;
  #usedBytes = 0;

  constructor(pool: BufferPool) {
    this.#pool = pool;
  }

  /** Copies at most `SMALL_BYTES_MAX`. The copy stays unchanged until its hold is released. */
  copy(bytes: Uint8Array): HeldBytes {
    if (this.#chunk === undefined || this.#usedBytes + bytes.byteLength > CHUNK_BYTES) {
      this.#chunk?.hold.release();
      const buffer = this.#pool.take(CHUNK_BYTES);
      this.#chunk = { bytes: buffer.bytes, hold: Hold.of(buffer) };
      this.#usedBytes = 0;
    }
    const end = this.#usedBytes + bytes.byteLength;
    const copy = this.#chunk.bytes.subarray(this.#usedBytes, end);
    copy.set(bytes);
    this.#usedBytes = end;
    return { bytes: copy, hold: this.#chunk.hold.another() };
  }
}
