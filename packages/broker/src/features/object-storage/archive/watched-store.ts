// An object store that knows its pending requests, so that a store that hangs can be reported long
// before a request times out.

import type { ByteRange, Clock, ObjectStore, StoredObject } from "@millrace/runtime";

export class WatchedStore implements ObjectStore {
  readonly #store: ObjectStore;
  readonly #clock: Clock;
  /** Oldest first. */
  readonly #pending = new Set<{ readonly sinceMs: number }>();

  constructor(store: ObjectStore, clock: Clock) {
    this.#store = store;
    this.#clock = clock;
  }

  /** The age of the oldest pending request; 0 without one. Listings do not count. */
  get longestWaitMs(): number {
    const [oldest] = this.#pending;
    return oldest === undefined ? 0 : this.#clock.monotonicMs() - oldest.sinceMs;
  }

  put(key: string, bytes: Uint8Array): Promise<void> {
    return this.#watch(this.#store.put(key, bytes));
  }

  get(key: string, range?: ByteRange): Promise<Uint8Array> {
    return this.#watch(this.#store.get(key, range));
  }

  list(prefix: string): AsyncIterable<StoredObject> {
    return this.#store.list(prefix);
  }

  delete(key: string): Promise<void> {
    return this.#watch(this.#store.delete(key));
  }

  #watch<T>(response: Promise<T>): Promise<T> {
    const request = { sinceMs: this.#clock.monotonicMs() };
    this.#pending.add(request);
    return response.finally(() => this.#pending.delete(request));
  }
}
