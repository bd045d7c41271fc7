// Bounds the keys that one connection follows. They outlive their requests, so no other budget has them.

import { MillraceError } from "@millrace/protocol";
import type { KeySet } from "../log/key-records.js";

/** A key counts once for each of its partitions. */
const KEYS_MAX = 100_000;
const MIB = 1024 * 1024;
/** The reads of one consumer share their keys, whose bytes count once. */
const BYTES_MAX = 16 * MIB;

export class WatchedKeys {
  readonly #readCounts = new Map<KeySet, number>();
  #count = 0;
  #bytes = 0;

  /**
   * Counts the keys of one read. They need their `remove` after an error too.
   * @throws MillraceError `POLICY_VIOLATION`
   */
  add(keys: KeySet): void {
    const others = this.#readCounts.get(keys) ?? 0;
    this.#readCounts.set(keys, others + 1);
    this.#count += keys.byName.size;
    this.#bytes += others === 0 ? bytesOf(keys) : 0;
    if (this.#count > KEYS_MAX) {
      const message = `a client can follow ${KEYS_MAX} keys on one broker, and a consumer's keys count once for each partition. Read the whole topic instead`;
      throw new MillraceError("POLICY_VIOLATION", message);
    }
    if (this.#bytes > BYTES_MAX) {
      const message = `the keys that a client follows on one broker can have ${BYTES_MAX / MIB} MiB together. Use shorter keys, or read the whole topic instead`;
      throw new MillraceError("POLICY_VIOLATION", message);
    }
  }

  remove(keys: KeySet): void {
    const others = (this.#readCounts.get(keys) ?? 1) - 1;
    this.#count -= keys.byName.size;
    if (others > 0) {
      this.#readCounts.set(keys, others);
    } else {
      this.#readCounts.delete(keys);
      this.#bytes -= bytesOf(keys);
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
