// Finds the entries of one block by the hash of a name: a chained hash table with 8 bytes for each
// name. The names themselves stay in the log, so a caller reads the envelopes to confirm a match.

import { type Columns, resized } from "./columns.js";

/** A link is the number of a node, from 1, in 16 bits. */
export const NAMES_MAX = 0xffff;
const LINK = 0xffff;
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

export class BlockNames {
  count = 0;
  /** The link to the newest node of each bucket. */
  #heads: Uint16Array;
  /** Two words for each node: that of the hash, and the entry's index above the link to the next node. */
  #nodes: Uint32Array = new Uint32Array(0);

  constructor(heads: Uint16Array) {
    this.#heads = heads;
  }

  static from(columns: Columns, count: number, bucketCount: number): BlockNames {
    const nodes = columns.next(Uint32Array, 2 * count);
    const names = new BlockNames(columns.next(Uint16Array, bucketCount));
    names.#nodes = nodes;
    names.count = count;
    return names;
  }

  get columns(): ArrayBufferView[] {
    return [this.#nodes.subarray(0, 2 * this.count), this.#heads];
  }

  get sizeBytes(): number {
    return this.#nodes.byteLength + this.#heads.byteLength;
  }

  add(hash: number, index: number): void {
    this.#link(Math.floor(hash / WORD), hash >>> 0, index);
  }

  /** Passes on the entries with a hash. `visit` returns false for one that is gone, which is then forgotten. */
  find(hash: number, visit: (index: number) => boolean): void {
    const nodes = this.#nodes;
    const bucket = Math.floor(hash / WORD);
    const word = hash >>> 0;
    for (let link = this.#heads[bucket] as number, previous = 0; link !== 0; ) {
      const rest = nodes[2 * link - 1] as number;
      if (nodes[2 * link - 2] !== word || visit(rest >>> 16)) {
        previous = link;
      } else if (previous === 0) {
        this.#heads[bucket] = rest & LINK;
      } else {
        nodes[2 * previous - 1] = ((nodes[2 * previous - 1] as number) & ~LINK) | (rest & LINK);
      }
      link = rest & LINK;
    }
  }

  /** @param indexes the new index of each of the other's entries; negative for one that is gone */
  takeOver(other: BlockNames, indexes: Int32Array): void {
    const [heads, nodes] = [other.#heads, other.#nodes];
    for (let bucket = 0; bucket < heads.length; bucket++) {
      for (let link = heads[bucket] as number; link !== 0; ) {
        const rest = nodes[2 * link - 1] as number;
        const index = indexes[rest >>> 16] as number;
        if (index >= 0) {
          this.#link(bucket, nodes[2 * link - 2] as number, index);
        }
        link = rest & LINK;
      }
    }
  }

  /** Frees the room for further names. */
  trim(): void {
    this.#nodes = resized(this.#nodes, 2 * this.count);
  }

  #link(bucket: number, word: number, index: number): void {
    const at = 2 * this.count++;
    if (at === this.#nodes.length) {
      this.#nodes = resized(this.#nodes, Math.max(128, 2 * at));
    }
    this.#nodes[at] = word;
    this.#nodes[at + 1] = (index << 16) | (this.#heads[bucket] as number);
    this.#heads[bucket] = this.count;
  }
}
