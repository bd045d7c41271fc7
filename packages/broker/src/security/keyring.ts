// Encrypts the secrets that the metadata stores. The current key is derived from the cluster
// secret, so a broker that joins has it; a broker without that secret draws a random key. A file in
// the data directory keeps every key that was in use, so that a change of the secret loses nothing.

import { fromBase64, toBase64 } from "@millrace/client-core";
import {
  createTextDecoder,
  createTextEncoder,
  FileError,
  joinPath,
  type ServerRuntime,
} from "@millrace/runtime";
import { replaceFile } from "@millrace/storage";
import type { ClusterSecret } from "./cluster-secret.js";

export const KEYRING_FILE = "keyring";
const KEY_BYTES = 32;
const KEYS = /[A-Za-z0-9+/]{43}=/g;
const NONCE_BYTES = 12;

export interface KeyringOptions {
  readonly runtime: Pick<ServerRuntime, "compute" | "fileSystem" | "random">;
  readonly directory: string;
  readonly clusterId: string;
  readonly clusterSecret: ClusterSecret | undefined;
}

const encoder = createTextEncoder();
const decoder = createTextDecoder();

export class Keyring {
  readonly #options: KeyringOptions;
  /** In base64, oldest first. */
  readonly #stored: readonly string[];
  /** The keys of the cluster secrets, of which there are several during a rotation. */
  readonly #derived: readonly string[];
  #current: string | undefined;
  #saved: Promise<void> | undefined;

  private constructor(options: KeyringOptions, stored: readonly string[]) {
    const derived = options.clusterSecret?.deriveKeys(`keyring ${options.clusterId}`) ?? [];
    this.#options = options;
    this.#stored = stored;
    this.#derived = derived.map((key) => toBase64(key));
    this.#current = this.#derived[0] ?? stored.at(-1);
  }

  /** @throws FileError if the file exists and cannot be read */
  static async load(options: KeyringOptions): Promise<Keyring> {
    const { directory, runtime } = options;
    try {
      const bytes = await runtime.fileSystem.readFile(joinPath(directory, KEYRING_FILE));
      return new Keyring(options, decoder.decode(bytes).match(KEYS) ?? []);
    } catch (error) {
      if (error instanceof FileError && error.code === "NOT_FOUND") {
        return new Keyring(options, []);
      }
      throw error;
    }
  }

  /** Returns the current key once it is durable. @throws FileError */
  async save(): Promise<Uint8Array> {
    const { directory, runtime } = this.#options;
    this.#current ??= toBase64(runtime.random.fill(new Uint8Array(KEY_BYTES)));
    const unsaved = [...new Set([this.#current, ...this.#derived])].filter(
      (key) => !this.#stored.includes(key),
    );
    if (unsaved.length > 0) {
      const content = `${[...this.#stored, ...unsaved.reverse()].join("\n")}\n`;
      this.#saved ??= replaceFile(runtime.fileSystem, {
        directory,
        name: KEYRING_FILE,
        content,
        isSecret: true,
      });
      await this.#saved.catch((error: unknown) => {
        this.#saved = undefined;
        throw error;
      });
    }
    return fromBase64(this.#current);
  }

  /**
   * Returns the nonce and the ciphertext in base64. They open only with the same `context`.
   * @throws FileError
   */
  async seal(text: string, context: string): Promise<string> {
    const { compute, random } = this.#options.runtime;
    if (compute.aes256Gcm === undefined) {
      throw new Error("cannot encrypt a secret: the runtime has no AES-GCM");
    }
    const key = await this.save();
    const nonce = random.fill(new Uint8Array(NONCE_BYTES));
    const parameters = { key, nonce, associatedData: encoder.encode(context) };
    const ciphertext = compute.aes256Gcm.encrypt(encoder.encode(text), parameters);
    return toBase64(Uint8Array.from([...nonce, ...ciphertext]));
  }

  /** Returns undefined if no key fits. */
  open(sealed: string, context: string): { text: string; hasCurrentKey: boolean } | undefined {
    const bytes = fromBase64(sealed);
    for (const key of this.#stored.concat(this.#current ?? [], this.#derived)) {
      const plain = this.#options.runtime.compute.aes256Gcm?.decrypt(bytes.subarray(NONCE_BYTES), {
        key: fromBase64(key),
        nonce: bytes.subarray(0, NONCE_BYTES),
        associatedData: encoder.encode(context),
      });
      if (plain !== undefined) {
        // Brokers differ in their first secret during a rotation, and would seal in turns for ever.
        const hasCurrentKey = key === this.#current || this.#derived.includes(key);
        return { text: decoder.decode(plain), hasCurrentKey };
      }
    }
    return undefined;
  }
}
