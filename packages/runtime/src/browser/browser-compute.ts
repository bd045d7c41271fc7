// CRC-32C in TypeScript, gzip by the Compression Streams of the platform, where it has them. The
// other codecs are JavaScript; zstd only reads, since a compressor would be 240 KiB.

import { malformed, tooLarge } from "../codecs/codec-errors.js";
import { type CompressionCodec, type Compute, ComputeError } from "../compute.js";
import { crc32c } from "../crc32c.js";
import { compressBlocks, decompressBlocks, readZstd } from "./block-codecs.js";

const unsupported = (what: string): ComputeError =>
  new ComputeError("UNSUPPORTED_CODEC", `this browser has no codec ${what}`);

function join(chunks: readonly Uint8Array[], totalBytes: number): Uint8Array {
  const joined = new Uint8Array(totalBytes);
  let position = 0;
  for (const chunk of chunks) {
    joined.set(chunk, position);
    position += chunk.length;
  }
  return joined;
}

/**
 * Sends `bytes` through `stream` and collects at most `maxBytes`; rejects with `TOO_LARGE` beyond.
 */
async function pipe(
  stream: GenericTransformStream,
  bytes: Uint8Array,
  maxBytes: number,
): Promise<Uint8Array> {
  const writer: WritableStreamDefaultWriter<Uint8Array> = stream.writable.getWriter();
  const reader: ReadableStreamDefaultReader<Uint8Array> = stream.readable.getReader();
  // An error of the transformation reaches the reader as well, and is handled there.
  const written = writer.write(bytes).then(() => writer.close());
  written.catch(() => {});
  const chunks: Uint8Array[] = [];
  let totalBytes = 0;
  for (;;) {
    const { done, value } = await reader.read();
    if (done) {
      await written;
      return join(chunks, totalBytes);
    }
    totalBytes += value.length;
    if (totalBytes > maxBytes) {
      // The rest is not needed, so the stream is dropped with its remaining work.
      reader.cancel().catch(() => {});
      throw tooLarge(maxBytes);
    }
    chunks.push(value);
  }
}

async function gunzip(bytes: Uint8Array, maxBytes: number): Promise<Uint8Array> {
  if (bytes.length === 0) {
    throw malformed("an empty input is not a gzip stream");
  }
  try {
    return await pipe(new DecompressionStream("gzip"), bytes, maxBytes);
  } catch (error) {
    if (error instanceof ComputeError) {
      throw error;
    }
    throw malformed(`not a gzip stream: ${String(error)}`, error);
  }
}

/** @throws Error in a page without a secure origin, from which browsers keep cryptography */
function subtle(): SubtleCrypto {
  const { crypto } = globalThis as { readonly crypto?: { readonly subtle?: SubtleCrypto } };
  if (crypto?.subtle === undefined) {
    throw new Error(
      "browsers have cryptography only for pages from https:// or localhost: open this page there",
    );
  }
  return crypto.subtle;
}

/** Returns the functions of one SHA-2 hash. */
const sha2 = (bits: 256 | 512): NonNullable<Compute["sha512"]> => ({
  async digest(bytes) {
    return new Uint8Array(await subtle().digest(`SHA-${bits}`, bytes as BufferSource));
  },
  async hmac(key, message) {
    const algorithm = { name: "HMAC", hash: `SHA-${bits}` };
    const crypto = subtle();
    const imported = await crypto.importKey("raw", key as BufferSource, algorithm, false, ["sign"]);
    return new Uint8Array(await crypto.sign("HMAC", imported, message as BufferSource));
  },
  async pbkdf2(password, salt, iterations) {
    const crypto = subtle();
    const given = password as BufferSource;
    const key = await crypto.importKey("raw", given, "PBKDF2", false, ["deriveBits"]);
    const hash = `SHA-${bits}`;
    const algorithm = { name: "PBKDF2", hash, salt: salt as BufferSource, iterations };
    return new Uint8Array(await crypto.deriveBits(algorithm, key, bits));
  },
});
const sha256 = sha2(256);

class BrowserCompute implements Compute {
  readonly codecs: readonly CompressionCodec[];
  readonly crc32c = crc32c;
  readonly sha256 = sha256.digest;
  readonly hmacSha256 = sha256.hmac;
  readonly pbkdf2Sha256 = sha256.pbkdf2;
  readonly sha512 = sha2(512);
  readonly #hasGzip = "CompressionStream" in globalThis && "DecompressionStream" in globalThis;

  constructor() {
    this.codecs = this.#hasGzip ? ["none", "gzip", "snappy", "lz4"] : ["none", "snappy", "lz4"];
  }

  async compress(codec: CompressionCodec, bytes: Uint8Array): Promise<Uint8Array> {
    switch (codec) {
      case "none":
        return bytes;
      case "gzip":
        this.#assertGzip();
        return await pipe(new CompressionStream("gzip"), bytes, Number.POSITIVE_INFINITY);
      case "snappy":
      case "lz4":
        return compressBlocks(codec, bytes);
      case "zstd":
        throw unsupported("zstd, which only reads here: send with gzip, lz4 or snappy");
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
        this.#assertGzip();
        return await gunzip(bytes, maxBytes);
      case "snappy":
      case "lz4":
        return decompressBlocks(codec, bytes, maxBytes);
      case "zstd":
        return readZstd(bytes, maxBytes);
    }
  }

  #assertGzip(): void {
    if (!this.#hasGzip) {
      throw unsupported("gzip (it has no Compression Streams): send with lz4 or snappy");
    }
  }
}

export const createBrowserCompute = (): Compute => new BrowserCompute();
