// Node's Compute. gzip, and zstd where Node has it (22.15 and later), in the thread pool by
// node:zlib; the other codecs in place and in turns with other work. The CRC is a native module's
// where there is one.

import { createHash, createHmac, pbkdf2 } from "node:crypto";
import { promisify } from "node:util";
import * as zlib from "node:zlib";
import type { PooledBuffer } from "../buffer-pool.js";
import {
  compressLz4,
  compressSnappy,
  decompressLz4,
  decompressSnappy,
} from "../codecs/block-codecs.js";
import { malformed, tooLarge } from "../codecs/codec-errors.js";
import { readLz4 } from "../codecs/lz4.js";
import { readSnappy } from "../codecs/snappy.js";
import type { Steps } from "../codecs/steps.js";
import { fastestWorkspaces } from "../codecs/webassembly-engine.js";
import {
  loadZstdCompressor,
  ZSTD_LEVEL_DEFAULT,
  type ZstdCompressor,
} from "../codecs/zstd-compress.js";
import { decompressZstd } from "../codecs/zstd-decompress.js";
import { zstdFrames } from "../codecs/zstd-frames.js";
import type { CompressionCodec, ServerCompute } from "../compute.js";
import { fastestCrc32c } from "./native-crc32c.js";
import { monotonicMs, setImmediate } from "./real-time.js";

const derive = promisify(pbkdf2);

type Callback = (error: Error | null, result: Buffer) => void;

interface DecompressOptions {
  readonly maxOutputLength: number;
  readonly chunkSize: number;
}

/** The part of node:zlib that came with 22.15. */
interface NodeZstd {
  zstdCompress(
    bytes: Uint8Array,
    options: { params: Record<number, number>; chunkSize: number },
    done: Callback,
  ): void;
  zstdDecompress(bytes: Uint8Array, options: DecompressOptions, done: Callback): void;
}

/** `ZSTD_c_compressionLevel`. */
const ZSTD_LEVEL_PARAMETER = 100;

const CHUNK_BYTES_MAX = 1024 * 1024;
/** The compression ratio of typical records, with a margin. */
const EXPECTED_RATIO = 8;

/** zlib makes one trip through the thread pool for each chunk of output, 16 KiB by default. */
const chunkSizeFor = (expectedBytes: number): number =>
  Math.min(CHUNK_BYTES_MAX, Math.max(zlib.constants.Z_DEFAULT_CHUNK, expectedBytes));

/** A view that is a plain Uint8Array: Buffer's `slice` and `toString` differ from it. */
const plain = (buffer: Buffer): Uint8Array =>
  new Uint8Array(buffer.buffer, buffer.byteOffset, buffer.length);

/** Other work goes first when this much time went into one batch. */
const TURN_MS = 4;

async function inTurns<Result>(steps: Steps<Result>): Promise<Result> {
  let startedMs = monotonicMs();
  for (;;) {
    const step = steps.next();
    if (step.done === true) {
      return step.value;
    }
    if (monotonicMs() - startedMs >= TURN_MS) {
      await new Promise((resolve) => setImmediate(resolve));
      startedMs = monotonicMs();
    }
  }
}

const errorCode = (error: Error): unknown => ("code" in error ? error.code : undefined);

function inThread(start: (done: Callback) => void): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    start((error, result) => (error === null ? resolve(plain(result)) : reject(error)));
  });
}

/** Runs one of zlib's decompressors; it stops at `maxBytes`. */
function bounded(
  bytes: Uint8Array,
  maxBytes: number,
  start: (options: DecompressOptions, done: Callback) => void,
): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    if (bytes.length === 0) {
      // zlib takes no input for no output; but a stream has a header.
      reject(malformed("an empty input is not a compressed stream"));
      return;
    }
    const chunkSize = chunkSizeFor(Math.min(maxBytes, bytes.length * EXPECTED_RATIO));
    // zlib wants a positive bound, so 0 is checked afterwards.
    start({ maxOutputLength: Math.max(1, maxBytes), chunkSize }, (error, result) => {
      if (error === null && result.length <= maxBytes) {
        resolve(plain(result));
      } else if (error === null || errorCode(error) === "ERR_BUFFER_TOO_LARGE") {
        reject(tooLarge(maxBytes));
      } else {
        reject(malformed(`not a valid compressed stream: ${error.message}`, error));
      }
    });
  });
}

/** @throws ComputeError `MALFORMED` when the first frame is truncated */
function isOneZstdFrame(bytes: Uint8Array): boolean {
  const [first] = zstdFrames(bytes);
  return first?.bytes.length === bytes.length;
}

class NodeCompute implements ServerCompute {
  readonly codecs: readonly CompressionCodec[] = ["none", "gzip", "snappy", "lz4", "zstd"];
  readonly crc32c = fastestCrc32c();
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
  readonly #zstd: NodeZstd | undefined;
  #compressor: Promise<ZstdCompressor> | undefined;

  constructor(zstd: NodeZstd | undefined) {
    this.#zstd = zstd;
  }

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

  async compress(codec: CompressionCodec, bytes: Uint8Array, level?: number): Promise<Uint8Array> {
    switch (codec) {
      case "none":
        return bytes;
      case "gzip":
        return inThread((done) =>
          zlib.gzip(
            bytes,
            { level: level ?? -1, chunkSize: chunkSizeFor(bytes.length >> 1) },
            done,
          ),
        );
      case "snappy":
        return compressSnappy(bytes);
      case "lz4":
        return compressLz4(bytes);
      case "zstd":
        return this.#compressZstd(bytes, level ?? ZSTD_LEVEL_DEFAULT);
    }
  }

  async decompress(
    codec: CompressionCodec,
    bytes: Uint8Array,
    maxBytes: number,
  ): Promise<Uint8Array> {
    const zstd = this.#zstd;
    switch (codec) {
      case "none":
        if (bytes.length > maxBytes) {
          throw tooLarge(maxBytes);
        }
        return bytes;
      case "gzip":
        return bounded(bytes, maxBytes, (options, done) => zlib.gunzip(bytes, options, done));
      case "snappy":
        return inTurns(decompressSnappy(bytes, maxBytes));
      case "lz4":
        return inTurns(decompressLz4(bytes, maxBytes));
      case "zstd":
        // zlib reads only the first frame, and takes a truncated frame for a complete one.
        return zstd === undefined || !isOneZstdFrame(bytes)
          ? inTurns(decompressZstd(bytes, maxBytes))
          : bounded(bytes, maxBytes, (options, done) => zstd.zstdDecompress(bytes, options, done));
    }
  }

  async decompressBorrowed(
    codec: CompressionCodec,
    bytes: Uint8Array,
    maxBytes: number,
  ): Promise<PooledBuffer> {
    switch (codec) {
      case "snappy":
        return inTurns(readSnappy(fastestWorkspaces, bytes, maxBytes));
      case "lz4":
        return inTurns(readLz4(fastestWorkspaces, bytes, maxBytes));
      default:
        return { bytes: await this.decompress(codec, bytes, maxBytes), release: () => {} };
    }
  }

  async #compressZstd(bytes: Uint8Array, level: number): Promise<Uint8Array> {
    const zstd = this.#zstd;
    if (zstd !== undefined) {
      const params = { [ZSTD_LEVEL_PARAMETER]: level };
      return inThread((done) =>
        zstd.zstdCompress(bytes, { params, chunkSize: chunkSizeFor(bytes.length >> 1) }, done),
      );
    }
    this.#compressor ??= loadZstdCompressor();
    const compress = await this.#compressor;
    return compress(bytes, level);
  }
}

const nodeZstd = zlib as unknown as Partial<NodeZstd>;
const hasZstd = nodeZstd.zstdCompress !== undefined && nodeZstd.zstdDecompress !== undefined;

/** The Compute of this Node. */
export const nodeCompute: ServerCompute = new NodeCompute(
  hasZstd ? (nodeZstd as NodeZstd) : undefined,
);

/** The Compute of a Node whose zlib has no zstd. */
export const portableZstdCompute: ServerCompute = new NodeCompute(undefined);
