// Hashes and a cipher: the only use of `node:crypto` in a simulation, declared as far as it is
// needed. All of it is synchronous.

import { aes256GcmOf, type NodeCiphers } from "@millrace/runtime/internal";

interface Hash {
  update(message: Uint8Array): Hash;
  digest(): Uint8Array;
}

interface NodeCrypto extends NodeCiphers {
  createHash(hash: string): Hash;
  createHmac(hash: string, key: Uint8Array): Hash;
  pbkdf2Sync(
    ...parts: [
      password: Uint8Array,
      salt: Uint8Array,
      iterations: number,
      length: number,
      hash: string,
    ]
  ): Uint8Array;
}

interface BuiltinModules {
  readonly process: { getBuiltinModule(id: string): NodeCrypto };
}

const { createCipheriv, createDecipheriv, createHash, createHmac, pbkdf2Sync } = (
  globalThis as unknown as BuiltinModules
).process.getBuiltinModule("node:crypto");

export const aes256Gcm = aes256GcmOf({ createCipheriv, createDecipheriv });

// As plain `Uint8Array`: Node's buffers are a subclass.

export const sha256 = (bytes: Uint8Array): Uint8Array =>
  new Uint8Array(createHash("sha256").update(bytes).digest());

export const hmacSha256 = (key: Uint8Array, message: Uint8Array): Uint8Array =>
  new Uint8Array(createHmac("sha256", key).update(message).digest());

export const sha512 = {
  digest: (bytes: Uint8Array): Uint8Array =>
    new Uint8Array(createHash("sha512").update(bytes).digest()),
  hmac: (key: Uint8Array, message: Uint8Array): Uint8Array =>
    new Uint8Array(createHmac("sha512", key).update(message).digest()),
  pbkdf2: async (password: Uint8Array, salt: Uint8Array, iterations: number): Promise<Uint8Array> =>
    new Uint8Array(pbkdf2Sync(password, salt, iterations, 64, "sha512")),
};

export const pbkdf2Sha256 = (
  password: Uint8Array,
  salt: Uint8Array,
  iterations: number,
): Uint8Array => new Uint8Array(pbkdf2Sync(password, salt, iterations, 32, "sha256"));
