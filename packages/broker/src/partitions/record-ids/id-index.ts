// A hash table from the hashes of record ids to offsets, in typed arrays. Entries expire in the order
// of their arrival. An entry is only a hint: the caller compares the id in the log. Pure.

import type { Offset, TimestampMs } from "@millrace/protocol";

const CAPACITY_MIN = 64;
/** A slot takes 24 bytes, so an id takes at most 36 after a resize. */
const GROWTH = 1.5;
const NONE = -1;
const noOffsets: readonly Offset[] = [];

/** Neighbouring entries that expire together. */
interface Run {
  count: number;
  readonly untilMs: TimestampMs;
}

export class IdIndex {
  readonly #runMs: number;
  #hashes = new Float64Array(0);
  #offsets = new Float64Array(0);
  /** For each slot, the slot of the next older entry in its bucket. */
  #older = new Int32Array(0);
  /** For each bucket, the slot of its newest entry. */
  #newest = new Int32Array(0);
  /** The live entries lie from `#start` up to `#end`. */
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
    const arrays = [this.#hashes, this.#offsets, this.#older, this.#newest];
    return arrays.reduce((sum, { byteLength }) => sum + byteLength, 0);
  }

  /** @param hash a safe integer */
  add(hash: number, offset: Offset, timeMs: TimestampMs): void {
    if (this.#end === this.#hashes.length) {
      this.#resize(Math.max(CAPACITY_MIN, Math.ceil(this.size * GROWTH)));
    }
    this.#put(hash, offset);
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
    let slot = this.size === 0 ? NONE : (this.#newest[this.#bucketOf(hash)] as number);
    for (; slot >= this.#start; slot = this.#older[slot] as number) {
      if (this.#hashes[slot] === hash) {
        found ??= [];
        found.push(this.#offsets[slot] as Offset);
      }
    }
    return found ?? noOffsets;
  }

  /** Removes entries from before that time, and frees their memory. */
  expire(beforeMs: TimestampMs): void {
    for (let [run] = this.#runs; run !== undefined && run.untilMs < beforeMs; [run] = this.#runs) {
      this.#start += run.count;
      this.#runs.shift();
    }
    if (this.#start > 0 && this.size < this.#hashes.length / 2) {
      this.#resize(Math.ceil(this.size * GROWTH));
    }
  }

  #bucketOf(hash: number): number {
    return (hash & 0x7fffffff) % this.#newest.length;
  }

  #put(hash: number, offset: Offset): void {
    const slot = this.#end++;
    const bucket = this.#bucketOf(hash);
    this.#hashes[slot] = hash;
    this.#offsets[slot] = offset;
    this.#older[slot] = this.#newest[bucket] as number;
    this.#newest[bucket] = slot;
  }

  #resize(capacity: number): void {
    const hashes = this.#hashes.subarray(this.#start, this.#end);
    const offsets = this.#offsets.subarray(this.#start, this.#end);
    this.#hashes = new Float64Array(capacity);
    this.#offsets = new Float64Array(capacity);
    this.#older = new Int32Array(capacity);
    this.#newest = new Int32Array(capacity).fill(NONE);
    this.#start = 0;
    this.#end = 0;
    for (let at = 0; at < hashes.length; at++) {
      this.#put(hashes[at] as number, offsets[at] as Offset);
    }
  }
}
