// The seam's `Compute`, all of it synchronous: a thread pool would finish in an order that no seed
// decides.

import {
  BufferPool,
  type CompressionCodec,
  crc32c,
  type PooledBuffer,
  type ServerCompute,
} from "@millrace/runtime";
import {
  atOnce,
  compressLz4,
  compressSnappy,
  decompressLz4,
  decompressSnappy,
  decompressZstd,
  tooLarge,
} from "@millrace/runtime/codecs";
import { aes256Gcm, hmacSha256, pbkdf2Sha256, sha256, sha512 } from "./hashes.js";
import { compressZstd, gunzip, gzip } from "./zlib.js";

/** It overwrites what is released, which exposes a later use. */
const spoilingPool = new BufferPool({ maxFreeBytes: 0, spoils: true });

export class SimCompute implements ServerCompute {
  readonly codecs: readonly CompressionCodec[] = ["none", "gzip", "snappy", "lz4", "zstd"];
  /** @internal */
  readonly aes256Gcm = aes256Gcm;
  readonly sha512 = sha512;

  crc32c(bytes: Uint8Array, seed = 0): number {
    return crc32c(bytes, seed);
  }

  sha256(bytes: Uint8Array): Uint8Array {
    return sha256(bytes);
  }

  async pbkdf2Sha256(
    password: Uint8Array,
    salt: Uint8Array,
    iterations: number,
  ): Promise<Uint8Array> {
    return pbkdf2Sha256(password, salt, iterations);
  }

  hmacSha256(key: Uint8Array, message: Uint8Array): Uint8Array {
    return hmacSha256(key, message);
  }

  async compress(codec: CompressionCodec, bytes: Uint8Array, level?: number): Promise<Uint8Array> {
    switch (codec) {
      case "none":
        return bytes;
      case "gzip":
        return gzip(bytes, level);
      case "snappy":
        return compressSnappy(bytes);
      case "lz4":
        return compressLz4(bytes);
      case "zstd":
        return compressZstd(bytes, level);
    }
  }

  async decompress(
    codec: CompressionCodec,
    bytes: Uint8Array,
    maxBytes: number,
  ): Promise<Uint8Array> {
    switch (codec) {
      case "none":
        if (bytes.length > maxBytes) {
          throw tooLarge(maxBytes);
        }
        return bytes;
      case "gzip":
        return gunzip(bytes, maxBytes);
      case "snappy":
        return atOnce(decompressSnappy(bytes, maxBytes));
      case "lz4":
        return atOnce(decompressLz4(bytes, maxBytes));
      case "zstd":
        return atOnce(decompressZstd(bytes, maxBytes));
    }
  }

  async decompressBorrowed(
    codec: CompressionCodec,
    bytes: Uint8Array,
    maxBytes: number,
  ): Promise<PooledBuffer> {
    const output = await this.decompress(codec, bytes, maxBytes);
    const borrowed = spoilingPool.take(output.length);
    borrowed.bytes.set(output);
    return borrowed;
  }
}
