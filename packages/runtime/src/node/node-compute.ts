// Node's Compute: hashes by node:crypto, the codecs of ./compression, and the fastest CRC at hand.

import { createCipheriv, createDecipheriv, createHash, createHmac, pbkdf2 } from "node:crypto";
import { promisify } from "node:util";
import { aes256GcmOf } from "../codecs/aes-gcm.js";
import { tooLarge } from "../codecs/codec-errors.js";
import type { CompressionCodec, ServerCompute } from "../compute.js";
import type { PooledBuffer } from "../pools/buffer-pool.js";
import { lz4, snappy } from "./compression/block-codecs.js";
import { type Codec, unpooled } from "./compression/codec.js";
import { gzip } from "./compression/gzip.js";
import { zstd } from "./compression/zstd.js";
import { deferredCrc32c } from "./native-crc32c.js";
import { plain } from "./plain-bytes.js";
import { runLimited } from "./run-limited.js";

const derive = promisify(pbkdf2);
const crc32c = deferredCrc32c();

const none: Codec = {
  compress: async (bytes) => bytes,
  async decompress(bytes, maxBytes) {
    if (bytes.length > maxBytes) {
      throw tooLarge(maxBytes);
    }
    return bytes;
  },
};

const byName: Readonly<Record<CompressionCodec, Codec>> = { none, gzip, snappy, lz4, zstd };

class NodeCompute implements ServerCompute {
  readonly codecs: readonly CompressionCodec[] = ["none", "gzip", "snappy", "lz4", "zstd"];
  readonly crc32c = crc32c;
  readonly runLimited = runLimited;
  readonly aes256Gcm = aes256GcmOf({
    createCipheriv: (algorithm, key, nonce) => createCipheriv(algorithm, key, nonce),
    createDecipheriv: (algorithm, key, nonce) => createDecipheriv(algorithm, key, nonce),
  });
  readonly sha512 = {
    digest: (bytes: Uint8Array): Uint8Array => plain(createHash("sha512").update(bytes).digest()),
    hmac: (key: Uint8Array, message: Uint8Array): Uint8Array =>
      plain(createHmac("sha512", key).update(message).digest()),
    pbkdf2: async (
      password: Uint8Array,
      salt: Uint8Array,
      iterations: number,
    ): Promise<Uint8Array> => plain(await derive(password, salt, iterations, 64, "sha512")),
  };

  sha256(bytes: Uint8Array): Uint8Array {
    return plain(createHash("sha256").update(bytes).digest());
  }

  hmacSha256(key: Uint8Array, message: Uint8Array): Uint8Array {
    return plain(createHmac("sha256", key).update(message).digest());
  }

  async pbkdf2Sha256(
    password: Uint8Array,
    salt: Uint8Array,
    iterations: number,
  ): Promise<Uint8Array> {
    return plain(await derive(password, salt, iterations, 32, "sha256"));
  }

  compress(codec: CompressionCodec, bytes: Uint8Array, level?: number): Promise<Uint8Array> {
    return byName[codec].compress(bytes, level);
  }

  decompress(codec: CompressionCodec, bytes: Uint8Array, maxBytes: number): Promise<Uint8Array> {
    return byName[codec].decompress(bytes, maxBytes);
  }

  decompressBorrowed(
    codec: CompressionCodec,
    bytes: Uint8Array,
    maxBytes: number,
  ): Promise<PooledBuffer> {
    return (
      byName[codec].decompressBorrowed?.(bytes, maxBytes) ??
      this.decompress(codec, bytes, maxBytes).then(unpooled)
    );
  }
}

export const nodeCompute: ServerCompute = new NodeCompute();
