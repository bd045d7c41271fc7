// The open letters of a dead-letter partition, as far as its leader has read them. A count costs nothing
// while the marks stay, and a new letter is read once. Pure.

import { setOrDelete } from "@millrace/groups";
import type { LetterSpan, Offset } from "@millrace/protocol";
import { Budget, firstIndexWhere } from "@millrace/runtime";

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

/** Returns the parts of a span that lie between finished ones. */
export function openSpans(finished: readonly LetterSpan[], whole: LetterSpan): LetterSpan[] {
  const open: LetterSpan[] = [];
  let from = whole.from;
  for (const span of [...finished, { from: whole.to, to: whole.to }]) {
    const to = Math.min(span.from, whole.to);
    if (from < to) {
      open.push({ from, to });
    }
    from = Math.max(from, span.to);
  }
  return open;
}

export class OpenLetters {
  /** Null for an offset without a record, such as a transaction's marker. */
  readonly #read = new Map<Offset, Failure | null>();
  /** By queue and fingerprint, the number of letters. */
  readonly #failures = new Map<string, Map<number, number>>();
  #open: readonly LetterSpan[] = [];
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

  /** Forgets the letters outside these spans. */
  keep(open: readonly LetterSpan[]): void {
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
      if (!this.#isOpen(offset)) {
        this.#read.delete(offset);
        this.#tally(failure, -1);
      }
    }
  }

  /** Returns the next open offset within the span that is worth a read. */
  nextUnread(readable: LetterSpan): Offset | undefined {
    this.#readTo = Math.max(this.#readTo, readable.from);
    while (this.#read.size < OFFSETS_MAX) {
      const offset = Math.max(this.#readTo, this.#spanFrom(this.#readTo)?.from ?? readable.to);
      if (offset >= readable.to || !this.#read.has(offset)) {
        return offset < readable.to ? offset : undefined;
      }
      this.#readTo = offset + 1;
    }
    return undefined;
  }

  /** Takes the result of a read, unless the letter has been finished meanwhile. */
  add(offset: Offset, failure: Failure | null): void {
    if (this.#isOpen(offset) && !this.#read.has(offset)) {
      this.#read.set(offset, failure);
      this.#tally(failure, 1);
    }
  }

  /** Returns the fingerprints of a queue's failures, or with "" those of all groups. */
  failuresOf(queue: string): ReadonlyMap<number, unknown>[] {
    return queue === "" ? [...this.#failures.values()] : [this.#failures.get(queue) ?? new Map()];
  }

  #spanFrom(offset: Offset): LetterSpan | undefined {
    const open = this.#open;
    return open[firstIndexWhere(open.length, (at) => (open[at] as LetterSpan).to > offset)];
  }

  #isOpen(offset: Offset): boolean {
    return (this.#spanFrom(offset)?.from ?? Number.POSITIVE_INFINITY) <= offset;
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
