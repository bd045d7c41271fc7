// Compresses to zstd frames on platforms without a zstd of their own. Loading is asynchronous,
// compressing is not.

import { loadZstdLibrary } from "./zstd-library.js";

/** The reference implementation's, and Kafka's. */
export const ZSTD_LEVEL_DEFAULT = 3;

export type ZstdCompressor = (bytes: Uint8Array, level: number) => Uint8Array;

/** Loads about 240 KiB when it is first called. */
export async function loadZstdCompressor(): Promise<ZstdCompressor> {
  const library = await loadZstdLibrary();
  return (bytes, level) => library.compress(bytes, level);
}
