// One compression format, as Node's `Compute` uses it.

import type { PooledBuffer } from "../../pools/buffer-pool.js";

/** The methods mean what `Compute`'s do. */
export interface Codec {
  compress(bytes: Uint8Array, level: number | undefined): Promise<Uint8Array>;
  decompress(bytes: Uint8Array, maxBytes: number): Promise<Uint8Array>;
  /** Absent: the codec cannot reuse memory. */
  decompressBorrowed?(bytes: Uint8Array, maxBytes: number): Promise<PooledBuffer>;
}

/** Lends bytes whose memory is not reused. */
export const unpooled = (bytes: Uint8Array): PooledBuffer => ({ bytes, release: () => {} });
