// A key moves when its topic gets partitions, and leaves a value in its former partition. Compaction
// works within a partition, so only a tombstone there removes that value.

import type { Row } from "./rows.js";

type OutdatedValue = Pick<Row<unknown, unknown>, "isTombstone" | "partition" | "timestamp">;

export class MovedKeys {
  /** The outdated values of each key that has some. */
  readonly #outdated = new Map<string, readonly OutdatedValue[]>();

  outdatedValues(id: string): readonly OutdatedValue[] {
    return this.#outdated.get(id) ?? [];
  }

  /** Notes that a key has a new record in a partition. Returns whether it replaces an outdated value. */
  replace(id: string, { partition }: OutdatedValue): boolean {
    const before = this.#outdated.get(id);
    if (before === undefined) {
      return false;
    }
    const rest = before.filter((place) => place.partition !== partition);
    if (rest.length > 0) {
      this.#outdated.set(id, rest);
    } else {
      this.#outdated.delete(id);
    }
    return rest.length < before.length;
  }

  /** Notes that a record has lost to one in another partition. */
  add(id: string, { isTombstone, partition, timestamp }: OutdatedValue): void {
    if (!isTombstone) {
      this.#outdated.set(id, [...this.outdatedValues(id), { isTombstone, partition, timestamp }]);
    }
  }
}
