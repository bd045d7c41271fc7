// A Bloom filter of the ids that an index has met while it is built from the log. Nearly all ids are
// new, and this saves a look into every block for each of them.

const HASHES_PER_WORD = 2;
const WORDS_MAX = 2 ** 23;

export class SeenHashes {
  readonly #words: Uint32Array;

  constructor(expectedCount: number) {
    this.#words = new Uint32Array(
      Math.min(WORDS_MAX, Math.ceil(expectedCount / HASHES_PER_WORD) + 1),
    );
  }

  /** Returns false if the hash is certainly new. */
  add(hash: number): boolean {
    const low = hash >>> 0;
    const at = low % this.#words.length;
    const mixed = Math.imul(low ^ (hash / 2 ** 32), 0x9e3779b1);
    const bits =
      (1 << (mixed >>> 27)) | (1 << (mixed >>> 22)) | (1 << (mixed >>> 17)) | (1 << (mixed >>> 12));
    const word = this.#words[at] as number;
    this.#words[at] = word | bits;
    return (word & bits) === bits;
  }
}
