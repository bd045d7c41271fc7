// Finds the entries of one block by the hash of a name: a chained hash table with at most one name for
// each entry. The names themselves stay in the log, so a caller reads the envelopes to confirm a match.

import { type Columns, resized } from "./columns.js";

const WORD = 2 ** 32;

/** A name's hash has a bucket and a word. Its bucket is never stored, so it costs no memory. */
export function hashOf(name: string, bucketCount: number): number {
  let word = 0x811c9dc5;
  let bucket = name.length;
  for (let at = 0; at < name.length; at++) {
    const code = name.charCodeAt(at);
    word = Math.imul(word ^ code, 0x5bd1e995);
    word ^= word >>> 15;
    bucket = Math.imul(bucket ^ code, 0x9e3779b1);
    bucket ^= bucket >>> 13;
  }
  return ((Math.imul(bucket, 0x85ebca6b) >>> 16) % bucketCount) * WORD + (word >>> 0);
}

/** A link is an entry's index plus one. */
export class BlockNames {
  /** A table of aliases keeps half of the word and of the buckets, because a false match costs only a read. */
  readonly #isShort: boolean;
  #words: Uint16Array | Uint32Array;
  /** The link to the next entry of the same bucket. */
  #links: Uint16Array = new Uint16Array(0);
  /** The link to the newest entry of each bucket. */
  #heads: Uint16Array;

  constructor(isShort: boolean, bucketCount: number) {
    this.#isShort = isShort;
    this.#words = isShort ? new Uint16Array(0) : new Uint32Array(0);
    this.#heads = new Uint16Array(isShort ? Math.ceil(bucketCount / 2) : bucketCount);
  }

  get sizeBytes(): number {
    return this.#words.byteLength + this.#links.byteLength + this.#heads.byteLength;
  }

  columnsOf(length: number): ArrayBufferView[] {
    return [this.#words.subarray(0, length), this.#links.subarray(0, length), this.#heads];
  }

  restore(columns: Columns, length: number): void {
    this.#words = this.#isShort
      ? columns.next(Uint16Array, length)
      : columns.next(Uint32Array, length);
    this.#links = columns.next(Uint16Array, length);
    this.#heads = columns.next(Uint16Array, this.#heads.length);
  }

  resize(capacity: number): void {
    this.#words = resized(this.#words, capacity);
    this.#links = resized(this.#links, capacity);
  }

  add(hash: number, index: number): void {
    this.#link(this.#bucketOf(hash), hash >>> 0, index);
  }

  /** Passes on the entries with a hash. `visit` returns false for one that is gone, which is then forgotten. */
  find(hash: number, visit: (index: number) => boolean): void {
    const links = this.#links;
    const bucket = this.#bucketOf(hash);
    const word = this.#isShort ? hash & 0xffff : hash >>> 0;
    for (let link = this.#heads[bucket] as number, previous = 0; link !== 0;) {
      const next = links[link - 1] as number;
      if (this.#words[link - 1] !== word || visit(link - 1)) {
        previous = link;
      } else if (previous === 0) {
        this.#heads[bucket] = next;
      } else {
        links[previous - 1] = next;
      }
      link = next;
    }
  }

  /** @param indexes the new index of each of the other's entries; negative for one that is gone */
  takeOver(other: BlockNames, indexes: Int32Array): void {
    const [heads, links] = [other.#heads, other.#links];
    for (let bucket = 0; bucket < heads.length; bucket++) {
      for (let link = heads[bucket] as number; link !== 0; link = links[link - 1] as number) {
        const index = indexes[link - 1] as number;
        if (index >= 0) {
          this.#link(bucket, other.#words[link - 1] as number, index);
        }
      }
    }
  }

  #bucketOf(hash: number): number {
    return (hash / WORD) >>> (this.#isShort ? 1 : 0);
  }

  #link(bucket: number, word: number, index: number): void {
    this.#words[index] = word;
    this.#links[index] = this.#heads[bucket] as number;
    this.#heads[bucket] = index + 1;
  }
}
