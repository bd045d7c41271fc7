// The open letters of a dead-letter partition, as far as its leader has read them. A count costs nothing
// while the marks stay, and a new letter is read once. Pure.

import { setOrDelete } from "@millrace/groups";
import { hasOffset, type Offset, type OffsetRange, rangeFrom } from "@millrace/protocol";
import { Budget } from "@millrace/runtime";

/** A partition remembers this many of its open offsets. */
const OFFSETS_MAX = 10_000;
/** A broker remembers this many for all its partitions, at about 150 bytes each. */
const BROKER_OFFSETS = new Budget("dead.counted.letters", 200_000);

export interface Failure {
  /** The defined queue whose job has failed; "" for any other group. */
  readonly queue: string;
  /** It is the same in two letters of one failure. */
  readonly fingerprint: number;
}

export class OpenLetters {
  /** Null for an offset without a record, such as a transaction's marker. */
  readonly #read = new Map<Offset, Failure | null>();
  /** By queue and fingerprint, the number of letters. */
  readonly #failures = new Map<string, Map<number, number>>();
  #open: readonly OffsetRange[] = [];
  /** All open offsets before this one are read, or lie in the tier. */
  #readTo = 0;

  /** The open offsets that are not read. */
  get unreadCount(): number {
    return this.#open.reduce((sum, { from, to }) => sum + to - from, 0) - this.#read.size;
  }

  get readCount(): number {
    return this.#read.size;
  }

  /** Frees the memory. The next count reads the letters again. */
  forget(): void {
    this.#read.clear();
    this.#failures.clear();
    this.#readTo = 0;
  }

  /** Forgets the letters outside these ranges. */
  keep(open: readonly OffsetRange[]): void {
    const before = this.#open;
    this.#open = open;
    const hasOnlyGrown = before.every(
      ({ from, to }, at) =>
        open[at]?.from === from &&
        (at === before.length - 1 ? open[at].to >= to : open[at].to === to),
    );
    if (hasOnlyGrown && before.length > 0) {
      return;
    }
    this.#readTo = 0;
    for (const [offset, failure] of this.#read) {
      if (!hasOffset(this.#open, offset)) {
        this.#read.delete(offset);
        this.#tally(failure, -1);
      }
    }
  }

  /** Returns the next open offset within the range that is worth a read. */
  nextUnread(readable: OffsetRange): Offset | undefined {
    this.#readTo = Math.max(this.#readTo, readable.from);
    while (this.#read.size < OFFSETS_MAX) {
      const offset = Math.max(
        this.#readTo,
        rangeFrom(this.#open, this.#readTo)?.from ?? readable.to,
      );
      if (offset >= readable.to || !this.#read.has(offset)) {
        return offset < readable.to ? offset : undefined;
      }
      this.#readTo = offset + 1;
    }
    return undefined;
  }

  /** Takes the result of a read, unless the letter has been finished meanwhile. */
  add(offset: Offset, failure: Failure | null): void {
    if (hasOffset(this.#open, offset) && !this.#read.has(offset)) {
      this.#read.set(offset, failure);
      this.#tally(failure, 1);
    }
  }

  /** Returns the fingerprints of a queue's failures, or with "" those of all groups. */
  failuresOf(queue: string): ReadonlyMap<number, unknown>[] {
    return queue === "" ? [...this.#failures.values()] : [this.#failures.get(queue) ?? new Map()];
  }

  #tally(failure: Failure | null, change: 1 | -1): void {
    if (failure !== null) {
      const own = this.#failures.get(failure.queue) ?? new Map<number, number>();
      const count = (own.get(failure.fingerprint) ?? 0) + change;
      setOrDelete(own, failure.fingerprint, count === 0 ? null : count);
      setOrDelete(this.#failures, failure.queue, own.size === 0 ? null : own);
    }
  }
}

/** Bounds the memory of a broker's counts. The partitions that were counted longest ago forget their letters. */
export class CountedPartitions {
  readonly #sizes = new Map<OpenLetters, number>();
  #total = 0;

  noteCount(counted: OpenLetters): void {
    this.#remove(counted);
    if (counted.readCount > 0) {
      this.#sizes.set(counted, counted.readCount);
      this.#total += counted.readCount;
    }
    for (const letters of this.#sizes.keys()) {
      if (this.#total <= BROKER_OFFSETS.limit || letters === counted) {
        return;
      }
      this.#remove(letters);
      letters.forget();
    }
  }

  #remove(letters: OpenLetters): void {
    this.#total -= this.#sizes.get(letters) ?? 0;
    this.#sizes.delete(letters);
  }
}
