// zstd on a Node whose zlib has none (before 22.15). The library cannot pause and its memory never
// shrinks, so it decompresses only frames that are certain to be small. The decompressor in
// TypeScript takes the others, and has the last word on frames that the library refuses.

import { ZSTD_LEVEL_DEFAULT } from "../../codecs/zstd/zstd-compress.js";
import { decompressZstd } from "../../codecs/zstd/zstd-decompress.js";
import { soleZstdFrame } from "../../codecs/zstd/zstd-frames.js";
import { type Copy, loadZstdLibrary, type ZstdLibrary } from "../../codecs/zstd/zstd-library.js";
import { BufferPool, type PooledBuffer } from "../../pools/buffer-pool.js";
import { type Codec, unpooled } from "./codec.js";
import { inTurns } from "./in-turns.js";

/** Each compressed block counts as 128 KiB, so this also limits the number of tables to build. */
const LIBRARY_BYTES_MAX = 4 * 1024 * 1024;
/** Loading the library takes about as long as the other decompressor takes for this much input. */
const LOAD_AFTER_BYTES = 1024 * 1024;

export class PortableZstd implements Codec {
  readonly #pool = new BufferPool({ maxFreeBytes: LIBRARY_BYTES_MAX });
  #library: Promise<ZstdLibrary> | undefined;
  #inputBytes = 0;

  async compress(bytes: Uint8Array, level = ZSTD_LEVEL_DEFAULT): Promise<Uint8Array> {
    const library = await this.#load().catch((error: unknown) => {
      // Its file may be missing only for a moment, as during an install.
      this.#library = undefined;
      throw error;
    });
    return library.compress(bytes, level);
  }

  async decompress(bytes: Uint8Array, maxBytes: number): Promise<Uint8Array> {
    const output = await this.#byLibrary(bytes, maxBytes, (view) => new Uint8Array(view));
    return output ?? inTurns(decompressZstd(bytes, maxBytes));
  }

  async decompressBorrowed(bytes: Uint8Array, maxBytes: number): Promise<PooledBuffer> {
    // A view of the library's memory would become empty when that memory grows.
    const output = await this.#byLibrary(bytes, maxBytes, (view) => {
      const buffer = this.#pool.take(view.length);
      buffer.bytes.set(view);
      return buffer;
    });
    return output ?? unpooled(await inTurns(decompressZstd(bytes, maxBytes)));
  }

  async #byLibrary<Result>(
    bytes: Uint8Array,
    maxBytes: number,
    copy: Copy<Result>,
  ): Promise<Result | undefined> {
    this.#inputBytes += bytes.length;
    const isWorthLoading = this.#inputBytes >= LOAD_AFTER_BYTES && "WebAssembly" in globalThis;
    if (this.#library === undefined && !isWorthLoading) {
      return undefined;
    }
    const frame = soleZstdFrame(bytes);
    if (frame === undefined || Math.max(bytes.length, frame.contentBytesMax) > LIBRARY_BYTES_MAX) {
      return undefined;
    }
    // Reading also works if the library fails to load, which it reports on stderr.
    const library = await this.#load().catch(() => undefined);
    return library?.decompress(bytes, Math.min(frame.contentBytesMax, maxBytes), copy);
  }

  #load(): Promise<ZstdLibrary> {
    this.#library ??= loadZstdLibrary();
    return this.#library;
  }
}
