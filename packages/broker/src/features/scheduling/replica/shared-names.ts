// The entries that share the hash of their id. A leader must judge these (labels/names.ts), and a new
// leader starts with them, so it reads no other envelope.

import type { Offset } from "@millrace/protocol";

export class SharedNames {
  /** Each group has at least two members. */
  readonly #groups = new Map<number, Set<Offset>>();
  readonly #hashes = new Map<Offset, number>();

  /** Pairs of a hash and an offset. */
  get pairs(): Float64Array {
    const pairs: number[] = [];
    for (const [hash, group] of this.#groups) {
      for (const offset of group) {
        pairs.push(hash, offset);
      }
    }
    return Float64Array.from(pairs);
  }

  /** Returns all members but the first of each group. */
  latecomers(): Offset[] {
    return [...this.#groups.values()].flatMap((group) => [...group].slice(1));
  }

  restore(pairs: Float64Array): void {
    for (let at = 0; at < pairs.length; at += 2) {
      this.#join(pairs[at] as number, pairs[at + 1] as Offset);
    }
  }

  /**
   * Returns whether another entry has the hash.
   * @param search returns the earlier entries with the hash
   */
  add(hash: number, offset: Offset, search: (hash: number) => readonly Offset[]): boolean {
    if (!this.#groups.has(hash)) {
      const earlier = search(hash);
      if (earlier.length === 0) {
        return false;
      }
      for (const each of earlier) {
        this.#join(hash, each);
      }
    }
    this.#join(hash, offset);
    return true;
  }

  delete(offset: Offset): void {
    const hash = this.#hashes.get(offset);
    const group = hash === undefined ? undefined : this.#groups.get(hash);
    this.#hashes.delete(offset);
    if (hash !== undefined && group?.delete(offset) === true && group.size < 2) {
      this.#groups.delete(hash);
      for (const last of group) {
        if (this.#hashes.get(last) === hash) {
          this.#hashes.delete(last);
        }
      }
    }
  }

  #join(hash: number, offset: Offset): void {
    this.#groups.set(hash, (this.#groups.get(hash) ?? new Set<Offset>()).add(offset));
    this.#hashes.set(offset, hash);
  }
}
