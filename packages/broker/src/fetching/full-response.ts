// Ends a response early, for consumers and followers alike: when little room is left, trying every
// further partition for a batch that fits would cost a disk read for each.

import { Budget } from "@millrace/runtime";

const MISFITS_MAX = new Budget("fetch.misfits", 4);
/** With more room than this share, small batches of later partitions still get their chance. */
const LITTLE_ROOM = 1 / 8;

/** Counts the partitions that had no batch for the last bytes of one response. */
export class Misfits {
  readonly #littleBytes: number;
  #count = 0;

  constructor(responseBytes: number) {
    this.#littleBytes = responseBytes * LITTLE_ROOM;
  }

  /** Whether the response counts as full. */
  get areTooMany(): boolean {
    return this.#count >= MISFITS_MAX.limit;
  }

  /** Notes a read that found no batch. Its bound was the smaller of the two. */
  add({ partitionBytes, roomBytes }: { partitionBytes: number; roomBytes: number }): void {
    if (roomBytes < partitionBytes && roomBytes <= this.#littleBytes) {
      this.#count++;
    }
  }
}
