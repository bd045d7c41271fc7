// Work on bytes that a platform may do faster, or on another thread: checksums and compression.

import type { PooledBuffer } from "./pools/buffer-pool.js";

/** The compression of a record batch. */
export type CompressionCodec = "none" | "gzip" | "snappy" | "lz4" | "zstd";

export class ComputeError extends Error {
  override readonly name = "ComputeError";
  /**
   * `TOO_LARGE`: the output would exceed the given bound. `MALFORMED`: not valid input for the
   * codec.
   */
  readonly code: "UNSUPPORTED_CODEC" | "MALFORMED" | "TOO_LARGE";

  constructor(code: ComputeError["code"], message: string, options?: { cause?: unknown }) {
    super(message, options);
    this.code = code;
  }
}

export interface Compute {
  /**
   * CRC-32C (Castagnoli, RFC 3720 appendix B.4) as an unsigned 32-bit number. `seed` continues an
   * earlier one (default 0).
   */
  crc32c(bytes: Uint8Array, seed?: number): number;
  /**
   * The codecs this platform can both compress and decompress; "none" always. It may decompress
   * more.
   */
  readonly codecs: readonly CompressionCodec[];
  /**
   * `level` is gzip's, 1 to 9, or zstd's, 1 to 22; the other codecs have none, and a browser's gzip
   * ignores it.
   * @throws ComputeError `UNSUPPORTED_CODEC`
   */
  compress(codec: CompressionCodec, bytes: Uint8Array, level?: number): Promise<Uint8Array>;
  /**
   * Stops as soon as the output exceeds `maxBytes` (a small input may expand a thousandfold).
   * @throws ComputeError
   */
  decompress(codec: CompressionCodec, bytes: Uint8Array, maxBytes: number): Promise<Uint8Array>;
  /**
   * Like `decompress`, but into memory that is reused after `release`. It saves an allocation for a
   * caller that keeps nothing of the output. Without it, callers use `decompress`.
   * @throws ComputeError
   */
  decompressBorrowed?(
    codec: CompressionCodec,
    bytes: Uint8Array,
    maxBytes: number,
  ): Promise<PooledBuffer>;
  /**
   * SHA-256 (RFC 6234): 32 bytes. A browser has it, and what follows, only for pages that came over
   * https or from localhost.
   */
  sha256(bytes: Uint8Array): Uint8Array | Promise<Uint8Array>;
  /** HMAC with SHA-256 (RFC 2104): 32 bytes that only a holder of `key` can make of `message`. */
  hmacSha256(key: Uint8Array, message: Uint8Array): Uint8Array | Promise<Uint8Array>;
  /** PBKDF2 with HMAC-SHA-256 (RFC 8018): 32 bytes of a password, at the price of `iterations`. */
  pbkdf2Sha256(password: Uint8Array, salt: Uint8Array, iterations: number): Promise<Uint8Array>;
  /**
   * The same three with SHA-512: 64 bytes. Without them a new password serves SCRAM-SHA-256 only.
   */
  readonly sha512?: {
    readonly digest: (bytes: Uint8Array) => Uint8Array | Promise<Uint8Array>;
    readonly hmac: (key: Uint8Array, message: Uint8Array) => Uint8Array | Promise<Uint8Array>;
    readonly pbkdf2: Compute["pbkdf2Sha256"];
  };
  /**
   * Runs synchronous work whose duration a user decides, such as a regular expression. Returns
   * undefined if the work was stopped after `limitMs`. Without this method, work has no limit.
   * @internal
   */
  runLimited?<Result>(limitMs: number, work: () => Result): { readonly result: Result } | undefined;
}

interface AeadParameters {
  readonly key: Uint8Array;
  readonly nonce: Uint8Array;
  readonly associatedData: Uint8Array;
}

/** Authenticated encryption. The tag follows the ciphertext. */
export interface Aead {
  encrypt(bytes: Uint8Array, parameters: AeadParameters): Uint8Array;
  /** Returns undefined if the tag does not match. */
  decrypt(bytes: Uint8Array, parameters: AeadParameters): Uint8Array | undefined;
}

/** The additional functions that brokers need. */
export interface ServerCompute extends Compute {
  sha256(bytes: Uint8Array): Uint8Array;
  hmacSha256(key: Uint8Array, message: Uint8Array): Uint8Array;
  /** @internal Without it, a broker stores the logins of mirrors unencrypted. */
  readonly aes256Gcm?: Aead;
  /** For SCRAM-SHA-512, which a broker refuses without it. */
  readonly sha512?: {
    readonly digest: (bytes: Uint8Array) => Uint8Array;
    readonly hmac: (key: Uint8Array, message: Uint8Array) => Uint8Array;
    readonly pbkdf2: Compute["pbkdf2Sha256"];
  };
}
