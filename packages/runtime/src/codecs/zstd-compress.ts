// Compresses to zstd frames by the reference implementation, compiled to WebAssembly
// (@hpcc-js/wasm-zstd): for platforms without a zstd of their own. Loading is asynchronous,
// compressing is not.

/** The reference implementation's, and Kafka's. */
export const ZSTD_LEVEL_DEFAULT = 3;

export type ZstdCompressor = (bytes: Uint8Array, level: number) => Uint8Array;

/** The library's private access to its WebAssembly memory. The dependency is pinned for it. */
interface Heap {
  heapView(data: unknown): Uint8Array;
  heapToUint8Array(data: unknown): Uint8Array;
}

/** Loads about 240 KiB when it is first called. */
export async function loadZstdCompressor(): Promise<ZstdCompressor> {
  const { Zstd } = await import("@hpcc-js/wasm-zstd");
  const zstd = await Zstd.load();
  // The library copies its output through an array of numbers, which takes most of its time.
  const { _mainModule: heap } = zstd as unknown as { readonly _mainModule: Heap };
  heap.heapToUint8Array = (data) => heap.heapView(data).slice();
  return (bytes, level) => zstd.compress(bytes, level);
}
