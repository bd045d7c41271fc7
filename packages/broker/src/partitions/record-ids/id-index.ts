// A hash table from the hashes of record ids to offsets, in typed arrays. Entries expire in the order
// of their arrival. An entry is only a hint: the caller compares the id in the log. Pure.

import type { Offset, TimestampMs } from "@millrace/protocol";

/** Entries lie in pages, so that growth copies none and leaves no garbage. */
const PAGE_ENTRIES = 256;
/** The fields of an entry. `OLDER` is the number of the next older entry in its bucket. */
const HASH = 0;
const OFFSET = 1;
const OLDER = 2;
const FIELDS = 3;
const BUCKETS_MIN = 64;
const NONE = -1;
const noOffsets: readonly Offset[] = [];

/** Neighbouring entries that expire together. */
interface Run {
  count: number;
  readonly untilMs: TimestampMs;
}

const pageNumberOf = (entry: number): number => Math.floor(entry / PAGE_ENTRIES);
const positionOf = (entry: number): number => (entry & (PAGE_ENTRIES - 1)) * FIELDS;

export class IdIndex {
  readonly #runMs: number;
  /** The first page holds entry number `#start`. */
  readonly #pages: Float64Array[] = [];
  /** For each bucket, the number of its newest entry. */
  #newest = new Float64Array(0);
  /** The live entries have the numbers from `#start` up to `#end`. */
  #start = 0;
  #end = 0;
  readonly #runs: Run[] = [];

  /** @param runMs the time by which an entry may outlive its expiry */
  constructor(runMs: number) {
    this.#runMs = runMs;
  }

  get size(): number {
    return this.#end - this.#start;
  }

  get sizeBytes(): number {
    return this.#pages.length * (this.#pages[0]?.byteLength ?? 0) + this.#newest.byteLength;
  }

  /** @param hash a safe integer */
  add(hash: number, offset: Offset, timeMs: TimestampMs): void {
    if (this.size >= 2 * this.#newest.length) {
      this.#rehash(Math.max(BUCKETS_MIN, this.size));
    }
    const entry = this.#end++;
    const at = positionOf(entry);
    if (at === 0) {
      this.#pages.push(new Float64Array(PAGE_ENTRIES * FIELDS));
    }
    const page = this.#pageOf(entry);
    page[at + HASH] = hash;
    page[at + OFFSET] = offset;
    this.#link(entry);
    const run = this.#runs.at(-1);
    if (run !== undefined && timeMs <= run.untilMs) {
      run.count += 1;
    } else {
      this.#runs.push({ count: 1, untilMs: timeMs + this.#runMs });
    }
  }

  /** Returns the offsets of the entries with this hash, newest first. */
  offsetsOf(hash: number): readonly Offset[] {
    let found: Offset[] | undefined;
    let entry = this.size === 0 ? NONE : (this.#newest[this.#bucketOf(hash)] as number);
    while (entry >= this.#start) {
      const page = this.#pageOf(entry);
      const at = positionOf(entry);
      if (page[at + HASH] === hash) {
        found ??= [];
        found.push(page[at + OFFSET] as Offset);
      }
      entry = page[at + OLDER] as number;
    }
    return found ?? noOffsets;
  }

  /** Removes entries from before that time, and frees their memory. */
  expire(beforeMs: TimestampMs): void {
    const firstPage = pageNumberOf(this.#start);
    for (let [run] = this.#runs; run !== undefined && run.untilMs < beforeMs; [run] = this.#runs) {
      this.#start += run.count;
      this.#runs.shift();
    }
    this.#pages.splice(0, pageNumberOf(this.#start) - firstPage);
    if (this.size === 0) {
      this.#pages.length = 0;
      this.#start = 0;
      this.#end = 0;
    }
    if (this.size < this.#newest.length / 2) {
      this.#rehash(this.size);
    }
  }

  #bucketOf(hash: number): number {
    return (hash & 0x7fffffff) % this.#newest.length;
  }

  #pageOf(entry: number): Float64Array {
    return this.#pages[pageNumberOf(entry) - pageNumberOf(this.#start)] as Float64Array;
  }

  /** Makes the entry the newest of its bucket. */
  #link(entry: number): void {
    const page = this.#pageOf(entry);
    const at = positionOf(entry);
    const bucket = this.#bucketOf(page[at + HASH] as number);
    page[at + OLDER] = this.#newest[bucket] as number;
    this.#newest[bucket] = entry;
  }

  #rehash(buckets: number): void {
    this.#newest = new Float64Array(buckets).fill(NONE);
    for (let entry = this.#start; entry < this.#end; entry++) {
      this.#link(entry);
    }
  }
}
