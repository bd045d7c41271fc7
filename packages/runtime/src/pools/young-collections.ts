// Sets and maps for long-lived objects whose members change thousands of times a second.
//
// V8 replaces the table of a `Set` or `Map` after a few removals, and allocates the new table in
// the generation of the previous one. In the old generation each discarded table also keeps its
// last members alive, so whole requests are promoted, and only a full collection frees them. These
// classes move their members into a new collection now and then, whose tables die young.
//
// The move happens in a microtask. Therefore a loop that awaits must iterate over a copy.

/** A move copies all members, so it waits for as many removals, and for this many more. */
const REMOVALS_MIN = 16;

interface Native<Key> {
  readonly size: number;
  has(key: Key): boolean;
  delete(key: Key): boolean;
  clear(): void;
}

abstract class YoungCollection<Key, Members extends Native<Key>> {
  protected members: Members;
  #removals = 0;
  #isMoveDue = false;

  constructor(members: Members) {
    this.members = members;
  }

  protected abstract copy(): Members;

  get size(): number {
    return this.members.size;
  }

  has(key: Key): boolean {
    return this.members.has(key);
  }

  delete(key: Key): boolean {
    const wasMember = this.members.delete(key);
    if (wasMember) {
      this.#count(1);
    }
    return wasMember;
  }

  clear(): void {
    const { size } = this.members;
    if (size > 0) {
      this.members.clear();
      this.#count(size);
    }
  }

  #count(removals: number): void {
    this.#removals += removals;
    if (!this.#isMoveDue && this.#removals >= this.size + REMOVALS_MIN) {
      this.#isMoveDue = true;
      void Promise.resolve().then(() => {
        this.members = this.copy();
        this.#removals = 0;
        this.#isMoveDue = false;
      });
    }
  }
}

export class YoungSet<Item> extends YoungCollection<Item, Set<Item>> {
  constructor() {
    super(new Set());
  }

  protected copy(): Set<Item> {
    return new Set(this.members);
  }

  add(item: Item): void {
    this.members.add(item);
  }

  /** Returns a copy of the members. It is much cheaper than spreading this object. */
  toArray(): Item[] {
    return [...this.members];
  }

  [Symbol.iterator](): IterableIterator<Item> {
    return this.members.values();
  }
}

export class YoungMap<Key, Value> extends YoungCollection<Key, Map<Key, Value>> {
  constructor() {
    super(new Map());
  }

  protected copy(): Map<Key, Value> {
    return new Map(this.members);
  }

  get(key: Key): Value | undefined {
    return this.members.get(key);
  }

  set(key: Key, value: Value): void {
    this.members.set(key, value);
  }

  keys(): IterableIterator<Key> {
    return this.members.keys();
  }

  values(): IterableIterator<Value> {
    return this.members.values();
  }

  [Symbol.iterator](): IterableIterator<[Key, Value]> {
    return this.members.entries();
  }
}
