// Lines of large records. Such a line is encoded while its client reads it, so it keeps its batch
// in memory. Further large records wait while these batches fill the budget.

import { MAX_MESSAGE_BYTES_DEFAULT, MillraceError } from "@millrace/protocol";
import type { RecordAt } from "./encode-line.js";

const HELD_BYTES_MAX = 64 * 1024 * 1024;

export const isLarge = ({ end, start }: RecordAt): boolean =>
  end - start > MAX_MESSAGE_BYTES_DEFAULT;

export const noRoom = (): MillraceError =>
  new MillraceError("BROKER_OVERLOADED", "large records are on their way to other HTTP readers");

export class LargeLines {
  /** The number of clients that are reading from each batch. */
  readonly #readers = new Map<Uint8Array, number>();
  /** The places of the records that found no room. Fetching them again is useless until a release. */
  readonly #waiting = new Set<string>();
  #heldBytes = 0;

  isWaiting(place: string): boolean {
    return this.#waiting.has(place);
  }

  /**
   * Returns the pieces of a line, which several readers may iterate.
   * @param batch the records that `encode` reads
   * @throws MillraceError `BROKER_OVERLOADED`
   */
  admit(place: string, batch: Uint8Array, encode: () => Iterable<string>): Iterable<string> {
    if (this.#heldBytes >= HELD_BYTES_MAX && !this.#readers.has(batch)) {
      this.#waiting.add(place);
      throw noRoom();
    }
    return { [Symbol.iterator]: () => this.#whileHeld(batch, encode()) };
  }

  *#whileHeld(batch: Uint8Array, pieces: Iterable<string>): Generator<string> {
    const count = this.#readers.get(batch) ?? 0;
    this.#readers.set(batch, count + 1);
    this.#heldBytes += count === 0 ? batch.length : 0;
    try {
      yield* pieces;
    } finally {
      this.#release(batch);
    }
  }

  #release(batch: Uint8Array): void {
    const count = (this.#readers.get(batch) ?? 1) - 1;
    if (count > 0) {
      this.#readers.set(batch, count);
      return;
    }
    this.#readers.delete(batch);
    this.#heldBytes -= batch.length;
    this.#waiting.clear();
  }
}
