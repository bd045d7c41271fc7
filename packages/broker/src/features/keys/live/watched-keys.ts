// Bounds the keys that connections follow. They outlive their requests, so no other budget has them.

import { MillraceError } from "@millrace/protocol";
import type { KeySet } from "../log/key-records.js";

/** A key counts once for each of its partitions. */
const KEYS_MAX = 100_000;
const MIB = 1024 * 1024;
/** The reads of one consumer share their keys, whose bytes count once. */
const BYTES_MAX = 16 * MIB;

/** All connections together get this multiple of one connection's limits. */
const BROKER_FACTOR = 10;
/** A full broker still takes a connection below this share of the limits, such as a user's page. */
const FREE_SHARE = 1 / 1_000;

export class KeyTally {
  count = 0;
  bytes = 0;

  /** Whether it is beyond this multiple of a connection's limits. */
  exceeds(factor: number): boolean {
    return this.count > factor * KEYS_MAX || this.bytes > factor * BYTES_MAX;
  }
}

/** The keys of one connection. */
export class WatchedKeys {
  readonly #readCounts = new Map<KeySet, number>();
  readonly #own = new KeyTally();
  readonly #ofBroker: KeyTally;
  readonly #memoryProblem: () => string | undefined;

  constructor(ofBroker: KeyTally, memoryProblem: () => string | undefined = () => undefined) {
    this.#memoryProblem = memoryProblem;
    this.#ofBroker = ofBroker;
  }

  /**
   * Counts the keys of one read. They need their `remove` after an error too.
   * @throws MillraceError `POLICY_VIOLATION`
   */
  add(keys: KeySet): void {
    const others = this.#readCounts.get(keys) ?? 0;
    this.#readCounts.set(keys, others + 1);
    this.#change(keys.byName.size, others === 0 ? bytesOf(keys) : 0);
    if (this.#own.count > KEYS_MAX) {
      const message = `a client can follow ${KEYS_MAX} keys on one broker, and a consumer's keys count once for each partition. Read the whole topic instead`;
      throw new MillraceError("POLICY_VIOLATION", message);
    }
    if (this.#own.bytes > BYTES_MAX) {
      const message = `the keys that a client follows on one broker can have ${BYTES_MAX / MIB} MiB together. Use shorter keys, or read the whole topic instead`;
      throw new MillraceError("POLICY_VIOLATION", message);
    }
    if (this.#ofBroker.exceeds(BROKER_FACTOR) && this.#own.exceeds(FREE_SHARE)) {
      const message = `all clients together can follow ${BROKER_FACTOR * KEYS_MAX} keys with ${(BROKER_FACTOR * BYTES_MAX) / MIB} MiB on one broker. Add brokers, or read the whole topic instead`;
      throw new MillraceError("POLICY_VIOLATION", message);
    }
    const shortage = this.#own.exceeds(FREE_SHARE) ? this.#memoryProblem() : undefined;
    if (shortage !== undefined) {
      throw new MillraceError("POLICY_VIOLATION", shortage);
    }
  }

  remove(keys: KeySet): void {
    const others = (this.#readCounts.get(keys) ?? 1) - 1;
    if (others > 0) {
      this.#readCounts.set(keys, others);
    } else {
      this.#readCounts.delete(keys);
    }
    this.#change(-keys.byName.size, others > 0 ? 0 : -bytesOf(keys));
  }

  #change(count: number, bytes: number): void {
    for (const tally of [this.#own, this.#ofBroker]) {
      tally.count += count;
      tally.bytes += bytes;
    }
  }
}

function bytesOf({ byName }: KeySet): number {
  let bytes = 0;
  for (const key of byName.values()) {
    bytes += key.length;
  }
  return bytes;
}
