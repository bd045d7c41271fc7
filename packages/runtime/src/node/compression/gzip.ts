// gzip by node:zlib.

import { promisify } from "node:util";
import * as zlib from "node:zlib";
import { malformed } from "../../codecs/codec-errors.js";
import { readUint32 } from "../../codecs/little-endian.js";
import { plain } from "../plain-bytes.js";
import type { Codec } from "./codec.js";
import { compressedChunkSize, decompressBounded, type ZlibCall } from "./zlib-calls.js";

/** The best ratio that deflate reaches. */
const EXPANSION_MAX = 1_032;
/** A member has a header of ten bytes and a trailer of eight. */
const MEMBER_BYTES_MIN = 18;

const compress = promisify(zlib.gzip);
const gunzip: ZlibCall = { inPlace: zlib.gunzipSync, inPool: promisify(zlib.gunzip) };

export const gzip: Codec = {
  async compress(bytes, level = zlib.constants.Z_DEFAULT_COMPRESSION) {
    return plain(await compress(bytes, { level, chunkSize: compressedChunkSize(bytes) }));
  },

  async decompress(bytes, maxBytes) {
    if (bytes.length < MEMBER_BYTES_MIN) {
      // zlib takes no input for no output.
      throw malformed("the input is too short for a gzip stream");
    }
    // The trailer has the size of the last member, and Kafka's clients write only one.
    const declared = readUint32(bytes, bytes.length - 4);
    const expectedBytes = Math.min(declared, bytes.length * EXPANSION_MAX);
    return decompressBounded(gunzip, bytes, { expectedBytes, maxBytes });
  },
};
