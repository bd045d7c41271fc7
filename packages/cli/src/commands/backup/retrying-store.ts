// An object store for long jobs: it repeats a request while the store is throttled or away.

import { setTimeout as sleep } from "node:timers/promises";
import {
  type ByteRange,
  type ObjectStore,
  ObjectStoreError,
  type StoredObject,
} from "@millrace/runtime";

/** A request is retried for this long while the store is unreachable. */
const OUTAGE_TIMEOUT_MS = 300_000;
/** Until the first response, a fault is more likely a wrong URL than a short outage. */
const FIRST_RESPONSE_TIMEOUT_MS = 15_000;
const FIRST_PAUSE_MS = 250;
const PAUSE_MS_MAX = 10_000;

export interface RetryOptions {
  readonly signal: AbortSignal;
  /** Receives the first failure of an outage. */
  readonly onOutage: (error: ObjectStoreError) => void;
}

const isRefused = ({ cause }: ObjectStoreError): boolean =>
  ["ECONNREFUSED", "ENOTFOUND"].includes((cause as NodeJS.ErrnoException | undefined)?.code ?? "");

export class RetryingStore implements ObjectStore {
  readonly #store: ObjectStore;
  readonly #retryOptions: RetryOptions;
  #hasResponded = false;
  #isAway = false;

  constructor(store: ObjectStore, retryOptions: RetryOptions) {
    this.#store = store;
    this.#retryOptions = retryOptions;
  }

  put(key: string, bytes: Uint8Array): Promise<void> {
    return this.#repeat(() => this.#store.put(key, bytes));
  }

  get(key: string, range?: ByteRange): Promise<Uint8Array> {
    return this.#repeat(() => this.#store.get(key, range));
  }

  /** A listing that fails begins again, so it is collected first. */
  async *list(prefix: string): AsyncIterable<StoredObject> {
    yield* await this.#repeat(async () => {
      const objects: StoredObject[] = [];
      for await (const object of this.#store.list(prefix)) {
        objects.push(object);
      }
      return objects;
    });
  }

  delete(key: string): Promise<void> {
    return this.#repeat(() => this.#store.delete(key));
  }

  async #repeat<T>(request: () => Promise<T>): Promise<T> {
    const { onOutage, signal } = this.#retryOptions;
    const startedAtMs = performance.now();
    for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(2 * pauseMs, PAUSE_MS_MAX)) {
      try {
        const response = await request();
        this.#hasResponded = true;
        this.#isAway = false;
        return response;
      } catch (error) {
        if (signal.aborted || !this.#isWorthWaiting(error, performance.now() - startedAtMs)) {
          throw error;
        }
        if (!this.#isAway) {
          this.#isAway = true;
          onOutage(error);
        }
      }
      await sleep(pauseMs, undefined, { signal });
    }
  }

  #isWorthWaiting(error: unknown, waitedMs: number): error is ObjectStoreError {
    if (!(error instanceof ObjectStoreError) || error.code !== "UNAVAILABLE") {
      return false;
    }
    return this.#hasResponded
      ? waitedMs < OUTAGE_TIMEOUT_MS
      : waitedMs < FIRST_RESPONSE_TIMEOUT_MS && !isRefused(error);
  }
}
