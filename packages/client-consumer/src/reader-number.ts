// The open consumers and workers of a client are numbered, and their numbers spread them over
// connections. Each long poll takes a credit of its connection, so too many would block each other.

/** A connection has 256 credits by default, and idle polls leave half of them to other requests. */
const READERS_PER_CONNECTION = 64;

const numbersByClient = new WeakMap<object, Set<number>>();

export class ReaderNumber {
  /** The numbers in use; undefined after `release`. */
  #used: Set<number> | undefined;
  #value: number | undefined;

  constructor(client: object) {
    this.#used = numbersByClient.get(client) ?? new Set();
    numbersByClient.set(client, this.#used);
  }

  /** The lowest number that was free at the first request. A reader that never starts takes none. */
  get value(): number {
    if (this.#value === undefined) {
      let value = 0;
      while (this.#used?.has(value) === true) {
        value += 1;
      }
      this.#used?.add(value);
      this.#value = value;
    }
    return this.#value;
  }

  /** Returns the name of the channel of this kind that the reader shares with its neighbours. */
  channel(kind: "fetch" | "heartbeat"): string {
    const slot = Math.floor(this.value / READERS_PER_CONNECTION);
    return slot === 0 ? kind : `${kind}-${slot}`;
  }

  /** Lets the next reader have the number, so that no connection is leaked. */
  release(): void {
    this.#used?.delete(this.#value ?? -1);
    this.#used = undefined;
  }
}
