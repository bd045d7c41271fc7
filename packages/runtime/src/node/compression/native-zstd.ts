// zstd by node:zlib, which has it from 22.15 on.

import { promisify } from "node:util";
import * as zlib from "node:zlib";
import { ZSTD_LEVEL_DEFAULT } from "../../codecs/zstd/zstd-compress.js";
import { decompressZstd } from "../../codecs/zstd/zstd-decompress.js";
import { soleZstdFrame } from "../../codecs/zstd/zstd-frames.js";
import { plain } from "../plain-bytes.js";
import type { Codec } from "./codec.js";
import { inTurns } from "./in-turns.js";
import {
  compressedChunkSize,
  decompressBounded,
  type ZlibCall,
  type ZlibOptions,
} from "./zlib-calls.js";

type Done = (error: Error | null, result: Buffer) => void;

interface ZlibWithZstd {
  zstdCompress(bytes: Uint8Array, options: ZlibOptions, done: Done): void;
  zstdCompressSync(bytes: Uint8Array, options: ZlibOptions): Buffer;
  zstdDecompress(bytes: Uint8Array, options: ZlibOptions, done: Done): void;
  zstdDecompressSync(bytes: Uint8Array, options: ZlibOptions): Buffer;
}

/** `ZSTD_c_compressionLevel`. */
const LEVEL_PARAMETER = 100;
/** Up to this size, the default level takes about as long as the trip through the pool. */
const IN_PLACE_BYTES_MAX = 16 * 1024;
/** The compression ratio of typical records, with a margin. */
const EXPECTED_RATIO = 8;

class NativeZstd implements Codec {
  readonly #compress: ZlibCall;
  readonly #decompress: ZlibCall;

  constructor(zstd: ZlibWithZstd) {
    this.#compress = { inPlace: zstd.zstdCompressSync, inPool: promisify(zstd.zstdCompress) };
    this.#decompress = { inPlace: zstd.zstdDecompressSync, inPool: promisify(zstd.zstdDecompress) };
  }

  async compress(bytes: Uint8Array, level = ZSTD_LEVEL_DEFAULT): Promise<Uint8Array> {
    const params = { [LEVEL_PARAMETER]: level };
    const options = { params, chunkSize: compressedChunkSize(bytes) };
    return plain(
      bytes.length <= IN_PLACE_BYTES_MAX && level <= ZSTD_LEVEL_DEFAULT
        ? this.#compress.inPlace(bytes, options)
        : await this.#compress.inPool(bytes, options),
    );
  }

  async decompress(bytes: Uint8Array, maxBytes: number): Promise<Uint8Array> {
    const frame = soleZstdFrame(bytes);
    if (frame === undefined) {
      // zlib reads only the first frame, and takes a truncated frame for a complete one.
      return inTurns(decompressZstd(bytes, maxBytes));
    }
    const { contentBytes = bytes.length * EXPECTED_RATIO, contentBytesMax } = frame;
    const expectedBytes = Math.min(contentBytes, contentBytesMax);
    return decompressBounded(this.#decompress, bytes, { expectedBytes, maxBytes });
  }
}

/** Undefined on a Node whose zlib has no zstd. */
export const nativeZstd: Codec | undefined =
  "zstdCompress" in zlib ? new NativeZstd(zlib as unknown as ZlibWithZstd) : undefined;
