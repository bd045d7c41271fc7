// Readers that wait for the same key send one request at a time, however many they are.

import { isMillraceError, keyName } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import { underSignal } from "../abort.js";

/** Runs one attempt of a reader. */
export type KeyAttempts = <T>(attempt: () => Promise<T>) => Promise<T>;

const isPending = (error: unknown): boolean =>
  isMillraceError(error) && error.code === "KEY_PENDING";

export class PendingKeys {
  /** For each key, the attempt that finds out whether it is still pending. */
  readonly #probes = new Map<string, Promise<unknown>>();

  /** After `KEY_PENDING`, a reader shares the failures of the others until the key is free. */
  attemptsFor(topic: string, key: Uint8Array, signal?: AbortSignalLike): KeyAttempts {
    let wasPending = false;
    return async (attempt) => {
      try {
        const result = await (wasPending
          ? this.#repeat(`${topic}/${keyName(key)}`, attempt, signal)
          : attempt());
        wasPending = false;
        return result;
      } catch (error) {
        wasPending = isPending(error);
        throw error;
      }
    };
  }

  async #repeat<T>(
    name: string,
    attempt: () => Promise<T>,
    signal: AbortSignalLike | undefined,
  ): Promise<T> {
    const probe = this.#probes.get(name);
    if (probe === undefined) {
      const own = attempt().finally(() => this.#probes.delete(name));
      this.#probes.set(name, own);
      return await own;
    }
    const outcome = await underSignal(
      probe.catch((error: unknown) => error),
      signal,
    );
    if (isPending(outcome)) {
      throw outcome;
    }
    return await attempt();
  }
}
