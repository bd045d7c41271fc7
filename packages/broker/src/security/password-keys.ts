// Derives the stored key of a password, and remembers correct ones briefly: an HTTP client sends
// its password with every request, and PBKDF2 would limit the rate of requests.

import { fromBase64, scramKeys, textBytes, toBase64 } from "@millrace/client-core";
import type { ServerRuntime } from "@millrace/runtime";
import { Mutex } from "@millrace/runtime";
import type { Verifier } from "./scram-exchange.js";

const REMEMBERED_MS = 60_000;
const REMEMBERED_MAX = 10_000;

type Runtime = Pick<ServerRuntime, "clock" | "compute">;

export class PasswordKeys {
  readonly #runtime: Runtime;
  readonly #secret: Uint8Array;
  /** Keyed hashes of correct passwords with their verifiers, so a new verifier matches none. */
  readonly #correct = new Set<string>();
  #forgetAtMs = 0;
  /** Keys are derived on one thread at a time, because the other threads sync records. */
  readonly #mutex = new Mutex();

  /** @param secret random bytes that never leave the process */
  constructor(runtime: Runtime, secret: Uint8Array) {
    this.#runtime = runtime;
    this.#secret = secret;
  }

  /** Returns the stored key that the password has under the verifier's salt. */
  async derive(password: string, { iterations, salt, storedKey }: Verifier): Promise<Uint8Array> {
    const { clock, compute } = this.#runtime;
    if (clock.monotonicMs() >= this.#forgetAtMs || this.#correct.size >= REMEMBERED_MAX) {
      this.#correct.clear();
      this.#forgetAtMs = clock.monotonicMs() + REMEMBERED_MS;
    }
    const hash = toBase64(compute.hmacSha256(this.#secret, textBytes(`${storedKey} ${password}`)));
    if (this.#correct.has(hash)) {
      return fromBase64(storedKey);
    }
    const keys = await this.#mutex.run(() =>
      scramKeys(compute, password, { iterations, salt: fromBase64(salt) }),
    );
    if (toBase64(keys.storedKey) === storedKey) {
      this.#correct.add(hash);
    }
    return keys.storedKey;
  }
}
