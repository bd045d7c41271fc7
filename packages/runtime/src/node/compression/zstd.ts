// zstd by node:zlib.

import { promisify } from "node:util";
import * as zlib from "node:zlib";
import { decompressZstd } from "../../codecs/zstd/zstd-decompress.js";
import { soleZstdFrame } from "../../codecs/zstd/zstd-frames.js";
import { plain } from "../plain-bytes.js";
import type { Codec } from "./codec.js";
import { inTurns } from "./in-turns.js";
import { compressedChunkSize, decompressBounded, type ZlibCall } from "./zlib-calls.js";

/** The reference implementation's, and Kafka's. Deno's zlib has no constant for it. */
const LEVEL_DEFAULT = 3;
/** Up to this size, the default level takes about as long as the trip through the pool. */
const IN_PLACE_BYTES_MAX = 16 * 1024;
/** The compression ratio of typical records, with a margin. */
const EXPECTED_RATIO = 8;

const compressInPool = promisify(zlib.zstdCompress);
const decompress: ZlibCall = {
  inPlace: zlib.zstdDecompressSync,
  inPool: promisify(zlib.zstdDecompress),
};

export const zstd: Codec = {
  async compress(bytes, level = LEVEL_DEFAULT) {
    const params = { [zlib.constants.ZSTD_c_compressionLevel]: level };
    const options = { params, chunkSize: compressedChunkSize(bytes) };
    return plain(
      bytes.length <= IN_PLACE_BYTES_MAX && level <= LEVEL_DEFAULT
        ? zlib.zstdCompressSync(bytes, options)
        : await compressInPool(bytes, options),
    );
  },

  async decompress(bytes, maxBytes) {
    const frame = soleZstdFrame(bytes);
    if (frame === undefined) {
      // Deno's zlib reads only the first frame, and takes a truncated frame for a complete one.
      return inTurns(decompressZstd(bytes, maxBytes));
    }
    const { contentBytes = bytes.length * EXPECTED_RATIO, contentBytesMax } = frame;
    const expectedBytes = Math.min(contentBytes, contentBytesMax);
    return decompressBounded(decompress, bytes, { expectedBytes, maxBytes });
  },
};
