// Hashes: the only use of `node:crypto` in a simulation, declared as far as it is needed. All of it
// is synchronous.

interface Hash {
  update(message: Uint8Array): Hash;
  digest(): Uint8Array;
}

interface NodeCrypto {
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

const { createHash, createHmac, pbkdf2Sync } = (
  globalThis as unknown as BuiltinModules
).process.getBuiltinModule("node:crypto");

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
