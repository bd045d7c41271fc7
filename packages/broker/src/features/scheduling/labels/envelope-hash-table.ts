// Finds envelopes by the hash of a name, in 12 bytes a slot. The names themselves stay in the log,
// so a caller reads the envelopes to tell equal names from equal hashes.

import type { Offset } from "@millrace/protocol";

const EMPTY = -1;
const CAPACITY_MIN = 64;
const LOAD_MAX = 0.8;
const LOAD_AFTER_REBUILD = 0.6;

/** Each shard grows on its own, so that no step copies the whole table. */
const SHARD_BITS = 8;

export class EnvelopeHashTable {
  readonly #isLive: (offset: Offset) => boolean;
  readonly #shards = new Map<number, Shard>();

  /** @param isLive whether an envelope still counts; the index forgets the others as it fills */
  constructor(isLive: (offset: Offset) => boolean) {
    this.#isLive = isLive;
  }

  /** Adds an envelope under a signed 32-bit hash. Returns whether another may have that hash. */
  add(hash: number, offset: Offset): boolean {
    const shard = this.#shards.get(shardOf(hash)) ?? new Shard(this.#isLive);
    this.#shards.set(shardOf(hash), shard);
    return shard.add(hash, offset);
  }

  offsetsOf(hash: number): Offset[] {
    return this.#shards.get(shardOf(hash))?.offsetsOf(hash) ?? [];
  }
}

/** The lowest bits are no use, because they have chosen the partition. */
const shardOf = (hash: number): number => hash >>> (32 - SHARD_BITS);

class Shard {
  readonly #isLive: (offset: Offset) => boolean;
  /** An open-addressing table with one slot for each hash. */
  #hashes = new Int32Array(0);
  #offsets = new Float64Array(0);
  #usedSlots = 0;
  /** The further envelopes of a hash whose slot is taken. */
  readonly #overflow = new Map<number, Offset[]>();

  constructor(isLive: (offset: Offset) => boolean) {
    this.#isLive = isLive;
  }

  add(hash: number, offset: Offset): boolean {
    if (this.#usedSlots >= this.#offsets.length * LOAD_MAX) {
      this.#rebuild();
    }
    const slot = this.#slotOf(hash);
    const present = this.#offsets[slot] as Offset;
    const further = this.#overflow.get(hash);
    if (further !== undefined) {
      further.push(offset);
      return true;
    }
    if (present !== EMPTY && this.#isLive(present)) {
      this.#overflow.set(hash, [offset]);
      return true;
    }
    this.#usedSlots += present === EMPTY ? 1 : 0;
    this.#hashes[slot] = hash;
    this.#offsets[slot] = offset;
    return false;
  }

  offsetsOf(hash: number): Offset[] {
    const first = this.#usedSlots === 0 ? EMPTY : (this.#offsets[this.#slotOf(hash)] as Offset);
    const further = this.#pruned(hash);
    return first !== EMPTY && this.#isLive(first) ? [first, ...further] : [...further];
  }

  #pruned(hash: number): readonly Offset[] {
    const live = this.#overflow.get(hash)?.filter(this.#isLive) ?? [];
    if (live.length === 0) {
      this.#overflow.delete(hash);
    } else {
      this.#overflow.set(hash, live);
    }
    return live;
  }

  #slotOf(hash: number): number {
    const capacity = this.#offsets.length;
    let slot = (hash >>> 0) % capacity;
    while (this.#offsets[slot] !== EMPTY && this.#hashes[slot] !== hash) {
      slot = (slot + 1) % capacity;
    }
    return slot;
  }

  #rebuild(): void {
    const hashes = this.#hashes;
    const offsets = this.#offsets.map((it) => (it !== EMPTY && this.#isLive(it) ? it : EMPTY));
    this.#usedSlots = offsets.reduce((count, it) => count + (it === EMPTY ? 0 : 1), 0);
    const capacity = Math.max(CAPACITY_MIN, Math.ceil(this.#usedSlots / LOAD_AFTER_REBUILD));
    this.#hashes = new Int32Array(capacity);
    this.#offsets = new Float64Array(capacity).fill(EMPTY);
    for (const [from, offset] of offsets.entries()) {
      if (offset !== EMPTY) {
        const hash = hashes[from] as number;
        const slot = this.#slotOf(hash);
        this.#hashes[slot] = hash;
        this.#offsets[slot] = offset;
      }
    }
    for (const hash of this.#overflow.keys()) {
      this.#pruned(hash);
    }
  }
}
