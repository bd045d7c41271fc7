// The part of an index that is still in memory: a hash table in typed arrays, for the names of one
// range of offsets. Entries get into their buckets only when a query comes, so a table that is only
// written pays nothing for them. Pure.

import {
  FIELDS,
  HASH,
  HASH_END,
  KINDS,
  kindOf,
  OFFSET,
  SECOND,
  SECOND_MAX,
  secondOf,
} from "./entries.js";
import type { Matches, NameAge, NameQuery } from "./name-types.js";

const CAPACITY_MIN = 16;
const NONE = -1;
/** An entry, its link and its bucket. */
const BYTES_PER_ENTRY = FIELDS * 8 + 4 + 4;
/** One pass of the radix sort orders this many values of a hash's digit. */
const RADIX = 4096;

export class NameTable {
  readonly from: number;
  to: number;
  /** The size of the batches that a start would have to read again. */
  logBytes = 0;
  /** A sealed table takes no more names, and waits to become a run. */
  isSealed = false;
  count = 0;
  minSecond = SECOND_MAX;
  maxSecond = 0;
  readonly #multiplier: number;
  readonly #kindCounts = new Uint32Array(KINDS);
  #entries = new Float64Array(0);
  /** For each entry, the next older one in its bucket. */
  #older = new Int32Array(0);
  /** For each bucket, its newest entry. */
  #newest = new Int32Array(0);
  /** The number of entries that are in their buckets. */
  #linkedCount = 0;

  /** @param multiplier a random number, so that even the hash's seed does not reveal the buckets */
  constructor(from: number, multiplier: number) {
    this.from = from;
    this.to = from;
    this.#multiplier = multiplier | 1;
  }

  get sizeBytes(): number {
    return this.#capacity * BYTES_PER_ENTRY;
  }

  get #capacity(): number {
    return this.#entries.length / FIELDS;
  }

  /** The offsets must not fall. */
  add(hash: number, offset: number, second: number): void {
    if (this.count * FIELDS === this.#entries.length) {
      this.#grow();
    }
    const entry = this.count++;
    this.#entries[entry * FIELDS + HASH] = hash;
    this.#entries[entry * FIELDS + OFFSET] = offset;
    this.#entries[entry * FIELDS + SECOND] = second;
    (this.#kindCounts[kindOf(hash)] as number)++;
    this.minSecond = Math.min(this.minSecond, second);
    this.maxSecond = Math.max(this.maxSecond, second);
  }

  /** Forgets the offsets from `end` on. */
  cutTo(end: number): void {
    while (this.count > 0 && this.#field(this.count - 1, OFFSET) >= end) {
      const entry = --this.count;
      const hash = this.#field(entry, HASH);
      if (entry < this.#linkedCount) {
        this.#linkedCount = entry;
        this.#newest[this.#bucketOf(hash)] = this.#older[entry] as number;
      }
      (this.#kindCounts[kindOf(hash)] as number)--;
    }
    this.to = end;
  }

  /** Returns an open table with the offsets from `start` on. */
  copyFrom(start: number): NameTable {
    const copy = new NameTable(start, this.#multiplier);
    for (let entry = 0; entry < this.count; entry++) {
      const offset = this.#field(entry, OFFSET);
      if (offset >= start) {
        copy.add(this.#field(entry, HASH), offset, this.#field(entry, SECOND));
      }
    }
    copy.to = this.to;
    // The size of the dropped batches is unknown, so this is an upper bound.
    copy.logBytes = this.logBytes;
    return copy;
  }

  hasKind(kind: number): boolean {
    return this.#kindCounts[kind] !== 0;
  }

  mayHave(hash: number): boolean {
    return this.#newestWith(hash) !== NONE;
  }

  find(hashes: readonly number[], { from, limit, sinceMs }: NameQuery): Matches {
    const matches: Matches = new Map();
    const since = secondOf(sinceMs);
    for (let place = 0; place < hashes.length; place++) {
      const hash = hashes[place] as number;
      let offsets: number[] | undefined;
      let entry = this.#newestWith(hash);
      while (entry !== NONE && this.#field(entry, OFFSET) >= from) {
        if (this.#field(entry, SECOND) >= since) {
          offsets ??= [];
          offsets.push(this.#field(entry, OFFSET));
        }
        entry = this.#nextWith(hash, this.#older[entry] as number);
      }
      if (offsets !== undefined) {
        matches.set(place, offsets.reverse().slice(0, limit));
      }
    }
    return matches;
  }

  findLast(hash: number, before: number): number | undefined {
    let entry = this.#newestWith(hash);
    while (entry !== NONE && this.#field(entry, OFFSET) >= before) {
      entry = this.#nextWith(hash, this.#older[entry] as number);
    }
    return entry === NONE ? undefined : this.#field(entry, OFFSET);
  }

  ages(kind: number): NameAge[] {
    const counts = new Map<number, number>();
    for (let entry = 0; entry < this.count; entry++) {
      if (kindOf(this.#field(entry, HASH)) === kind) {
        const second = this.#field(entry, SECOND);
        counts.set(second, (counts.get(second) ?? 0) + 1);
      }
    }
    return Array.from(counts, ([second, count]) => ({ timeMs: (second - 1) * 1000, count }));
  }

  /** Returns a copy of the entries in the order of hash and offset. */
  sorted(): Float64Array {
    const unsorted = this.#entries.subarray(0, this.count * FIELDS);
    let spare = new Float64Array(unsorted.length);
    // The highest digit nearly sorts hashes that are spread evenly.
    const topRadix = this.#capacity;
    sortByDigit(unsorted, spare, topRadix / HASH_END, topRadix);
    if (finishSort(spare)) {
      return spare;
    }
    let entries = unsorted.slice();
    for (let unit = 1; unit < HASH_END; unit *= RADIX) {
      sortByDigit(entries, spare, 1 / unit, RADIX);
      [entries, spare] = [spare, entries];
    }
    return entries;
  }

  #field(entry: number, field: number): number {
    return this.#entries[entry * FIELDS + field] as number;
  }

  #newestWith(hash: number): number {
    if (!this.hasKind(kindOf(hash))) {
      return NONE;
    }
    if (this.#linkedCount < this.count) {
      this.#linkAll();
    }
    return this.#nextWith(hash, this.#newest[this.#bucketOf(hash)] as number);
  }

  #nextWith(hash: number, first: number): number {
    let entry = first;
    while (entry !== NONE && this.#field(entry, HASH) !== hash) {
      entry = this.#older[entry] as number;
    }
    return entry;
  }

  #bucketOf(hash: number): number {
    return Math.imul(hash, this.#multiplier) >>> (Math.clz32(this.#newest.length) + 1);
  }

  #linkAll(): void {
    if (this.#newest.length < this.#capacity) {
      this.#older = new Int32Array(this.#capacity);
      this.#newest = new Int32Array(this.#capacity).fill(NONE);
      this.#linkedCount = 0;
    }
    for (let entry = this.#linkedCount; entry < this.count; entry++) {
      const bucket = this.#bucketOf(this.#field(entry, HASH));
      this.#older[entry] = this.#newest[bucket] as number;
      this.#newest[bucket] = entry;
    }
    this.#linkedCount = this.count;
  }

  #grow(): void {
    const entries = new Float64Array(Math.max(CAPACITY_MIN, 2 * this.count) * FIELDS);
    entries.set(this.#entries);
    this.#entries = entries;
  }
}

/** An insertion sort. It gives up and returns false before it takes more than linear time. */
function finishSort(entries: Float64Array): boolean {
  let movesLeft = entries.length;
  for (let at = FIELDS; at < entries.length && movesLeft >= 0; at += FIELDS) {
    const hash = entries[at + HASH] as number;
    const offset = entries[at + OFFSET] as number;
    const second = entries[at + SECOND] as number;
    let to = at;
    for (; to > 0 && (entries[to - FIELDS + HASH] as number) > hash; to -= FIELDS, movesLeft--) {
      entries[to + HASH] = entries[to - FIELDS + HASH] as number;
      entries[to + OFFSET] = entries[to - FIELDS + OFFSET] as number;
      entries[to + SECOND] = entries[to - FIELDS + SECOND] as number;
    }
    entries[to + HASH] = hash;
    entries[to + OFFSET] = offset;
    entries[to + SECOND] = second;
  }
  return movesLeft >= 0;
}

/** A counting sort, which keeps the order of equal digits. `scale` shifts the digit to the end. */
function sortByDigit(
  source: Float64Array,
  target: Float64Array,
  scale: number,
  radix: number,
): void {
  const starts = new Int32Array(radix + 1);
  const digitAt = (at: number): number => ((source[at + HASH] as number) * scale) & (radix - 1);
  for (let at = 0; at < source.length; at += FIELDS) {
    (starts[digitAt(at) + 1] as number)++;
  }
  for (let digit = 1; digit < radix; digit++) {
    (starts[digit] as number) += starts[digit - 1] as number;
  }
  for (let at = 0; at < source.length; at += FIELDS) {
    const to = (starts[digitAt(at)] as number)++ * FIELDS;
    target[to + HASH] = source[at + HASH] as number;
    target[to + OFFSET] = source[at + OFFSET] as number;
    target[to + SECOND] = source[at + SECOND] as number;
  }
}
