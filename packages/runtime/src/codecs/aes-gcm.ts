// AES-256-GCM over the ciphers of `node:crypto`, for Node's runtime and the simulated one.

import type { Aead } from "../compute.js";

const ALGORITHM = "aes-256-gcm";
const TAG_BYTES = 16;

interface Cipher {
  setAAD(data: Uint8Array): unknown;
  update(bytes: Uint8Array): Uint8Array;
  final(): Uint8Array;
}

type Create<Result> = (algorithm: typeof ALGORITHM, key: Uint8Array, nonce: Uint8Array) => Result;

export interface NodeCiphers {
  readonly createCipheriv: Create<Cipher & { getAuthTag(): Uint8Array }>;
  readonly createDecipheriv: Create<Cipher & { setAuthTag(tag: Uint8Array): unknown }>;
}

export const aes256GcmOf = ({ createCipheriv, createDecipheriv }: NodeCiphers): Aead => ({
  encrypt(bytes, { associatedData, key, nonce }) {
    const cipher = createCipheriv(ALGORITHM, key, nonce);
    cipher.setAAD(associatedData);
    return Uint8Array.from([...cipher.update(bytes), ...cipher.final(), ...cipher.getAuthTag()]);
  },
  decrypt(bytes, { associatedData, key, nonce }) {
    if (bytes.length < TAG_BYTES) {
      return undefined;
    }
    const cipher = createDecipheriv(ALGORITHM, key, nonce);
    cipher.setAAD(associatedData);
    cipher.setAuthTag(bytes.subarray(-TAG_BYTES));
    try {
      return Uint8Array.from([...cipher.update(bytes.subarray(0, -TAG_BYTES)), ...cipher.final()]);
    } catch {
      return undefined;
    }
  },
});
