// The hash functions of the two SCRAM mechanisms. Millrace's own clients use SHA-256 only.

import { SCRAM_MECHANISM } from "@millrace/client-core";
import type { ServerCompute } from "@millrace/runtime";
import { hmac } from "@noble/hashes/hmac.js";
import { sha512 } from "@noble/hashes/sha2.js";

export const SCRAM_SHA_512_MECHANISM = "SCRAM-SHA-512";

export const isScram = (mechanism: string): boolean =>
  mechanism === SCRAM_MECHANISM || mechanism === SCRAM_SHA_512_MECHANISM;

export interface ScramHash {
  /** The size of a digest, and so of keys and proofs. */
  readonly sizeBytes: number;
  digest(bytes: Uint8Array): Uint8Array;
  hmac(key: Uint8Array, message: Uint8Array): Uint8Array;
}

export function scramHash(mechanism: string, compute: ServerCompute): ScramHash {
  return mechanism === SCRAM_SHA_512_MECHANISM
    ? { sizeBytes: 64, digest: sha512, hmac: (key, message) => hmac(sha512, key, message) }
    : {
        sizeBytes: 32,
        digest: (bytes) => compute.sha256(bytes),
        hmac: (key, message) => compute.hmacSha256(key, message),
      };
}
