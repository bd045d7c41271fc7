// The hash functions of the two SCRAM mechanisms. Millrace's own clients log in by SHA-256.

import { SCRAM_MECHANISM } from "@millrace/client-core";
import { MillraceError } from "@millrace/protocol";
import type { ServerCompute } from "@millrace/runtime";

export const SCRAM_SHA_512_MECHANISM = "SCRAM-SHA-512";

export const isScram = (mechanism: string): boolean =>
  mechanism === SCRAM_MECHANISM || mechanism === SCRAM_SHA_512_MECHANISM;

export interface ScramHash {
  /** The size of a digest, and so of keys and proofs. */
  readonly sizeBytes: number;
  digest(bytes: Uint8Array): Uint8Array;
  hmac(key: Uint8Array, message: Uint8Array): Uint8Array;
}

/** @throws MillraceError `UNSUPPORTED_SASL_MECHANISM` when the runtime lacks the hash function */
export function scramHash(mechanism: string, compute: ServerCompute): ScramHash {
  if (mechanism !== SCRAM_SHA_512_MECHANISM) {
    return {
      sizeBytes: 32,
      digest: (bytes) => compute.sha256(bytes),
      hmac: (key, message) => compute.hmacSha256(key, message),
    };
  }
  if (compute.sha512 === undefined) {
    throw new MillraceError("UNSUPPORTED_SASL_MECHANISM", "this broker's runtime has no SHA-512");
  }
  return { sizeBytes: 64, ...compute.sha512 };
}
