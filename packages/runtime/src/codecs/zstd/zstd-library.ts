// The reference implementation of zstd, compiled to WebAssembly (@hpcc-js/wasm-zstd): for platforms
// without a zstd of their own. The library's own methods copy their output through an array of
// numbers, and take its size from the frame. So this file calls the private functions below them,
// and the dependency is pinned.

interface Exports {
  compress(to: number, capacity: number, from: number, length: number, level: number): number;
  decompress(to: number, capacity: number, from: number, length: number): number;
  compressBound(length: number): number;
  isError(result: number): number;
  getErrorName(result: number): string;
}

interface Allocation {
  readonly ptr: number;
  readonly size: number;
}

interface Heap {
  malloc(size: number): Allocation;
  free(allocation: Allocation): void;
  heapView(allocation: Allocation): Uint8Array;
}

/** Receives a view of the library's memory, which is valid until the function returns. */
export type Copy<Result> = (output: Uint8Array) => Result;

export class ZstdLibrary {
  readonly #exports: Exports;
  readonly #heap: Heap;

  constructor(exports: Exports, heap: Heap) {
    this.#exports = exports;
    this.#heap = heap;
  }

  compress(bytes: Uint8Array, level: number): Uint8Array {
    const exports = this.#exports;
    const capacity = exports.compressBound(bytes.length);
    return this.#withBuffers(bytes, capacity, (from, to) => {
      const size = exports.compress(to, capacity, from, bytes.length, level);
      if (exports.isError(size) !== 0) {
        throw new Error(
          `zstd cannot compress ${bytes.length} bytes: ${exports.getErrorName(size)}`,
        );
      }
      return new Uint8Array(this.#heap.heapView({ ptr: to, size }));
    });
  }

  /** Returns undefined for frames that the library refuses, or that exceed `capacity`. */
  decompress<Result>(bytes: Uint8Array, capacity: number, copy: Copy<Result>): Result | undefined {
    const exports = this.#exports;
    return this.#withBuffers(bytes, capacity, (from, to) => {
      const size = exports.decompress(to, capacity, from, bytes.length);
      return exports.isError(size) === 0 ? copy(this.#heap.heapView({ ptr: to, size })) : undefined;
    });
  }

  #withBuffers<Result>(
    input: Uint8Array,
    capacity: number,
    work: (from: number, to: number) => Result,
  ): Result {
    const heap = this.#heap;
    const both = heap.malloc(input.length + capacity);
    if (both.ptr === 0) {
      throw new RangeError(`zstd cannot allocate ${both.size} bytes`);
    }
    try {
      heap.heapView(both).set(input);
      return work(both.ptr, both.ptr + input.length);
    } finally {
      heap.free(both);
    }
  }
}

/** Loads about 240 KiB when it is first called. */
export async function loadZstdLibrary(): Promise<ZstdLibrary> {
  const { Zstd } = await import("@hpcc-js/wasm-zstd");
  const { _zstdClass, _mainModule } = (await Zstd.load()) as unknown as {
    readonly _zstdClass: Exports;
    readonly _mainModule: Heap;
  };
  return new ZstdLibrary(_zstdClass, _mainModule);
}
