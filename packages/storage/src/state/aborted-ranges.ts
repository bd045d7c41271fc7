// Which transactions of a log were rolled back: for each producer, from which offset to which.
// Readers look here for every transactional batch; 16 bytes each, all in memory, and stored with
// the producers.

import type { Offset, ProducerId } from "@millrace/protocol";

/** A producer's transactional batches from `firstOffset` to `lastOffset` count as never written. */
export type AbortedRange = readonly [
  producerId: ProducerId,
  firstOffset: Offset,
  lastOffset: Offset,
];

export class AbortedRanges {
  /** First and last offsets in turn, oldest first. */
  readonly #bounds = new Map<ProducerId, number[]>();

  constructor(ranges: Iterable<AbortedRange> = []) {
    for (const range of ranges) {
      this.add(range);
    }
  }

  get size(): number {
    let bounds = 0;
    for (const { length } of this.#bounds.values()) {
      bounds += length;
    }
    return bounds / 2;
  }

  /** Behind all others of the producer. */
  add([producerId, firstOffset, lastOffset]: AbortedRange): void {
    const bounds = this.#bounds.get(producerId);
    if (bounds === undefined) {
      this.#bounds.set(producerId, [firstOffset, lastOffset]);
    } else {
      bounds.push(firstOffset, lastOffset);
    }
  }

  removeLast(producerId: ProducerId): void {
    const bounds = this.#bounds.get(producerId);
    bounds?.splice(-2);
    if (bounds?.length === 0) {
      this.#bounds.delete(producerId);
    }
  }

  has(producerId: ProducerId, offset: Offset): boolean {
    const bounds = this.#bounds.get(producerId);
    if (bounds === undefined) {
      return false;
    }
    // The number of bounds below the offset, the last offsets counted as exclusive: odd within a
    // range.
    let low = 0;
    let high = bounds.length / 2;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((bounds[2 * middle + 1] as number) < offset) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return (bounds[2 * low] ?? Number.POSITIVE_INFINITY) <= offset;
  }

  *[Symbol.iterator](): Generator<AbortedRange, void, undefined> {
    for (const [producerId, bounds] of this.#bounds) {
      for (let index = 0; index < bounds.length; index += 2) {
        yield [producerId, bounds[index] as number, bounds[index + 1] as number];
      }
    }
  }
}
