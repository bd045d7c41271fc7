// Sets and maps for long-lived objects whose members change thousands of times a second. They
// behave like the native ones, also when they change during a loop.
//
// V8 replaces the table of a `Set` or `Map` whenever it becomes empty, and most of these collections
// have one member at a time. So the member of an empty collection goes into a field, and only the
// following ones into a table.
//
// V8 also replaces a table after a few removals, and allocates the new one in the generation of the
// previous one. In the old generation each discarded table keeps its last members alive, so whole
// requests are promoted, and only a full collection frees them. These classes therefore move their
// members into a new table now and then, whose successors die young.
//
// The move happens in a microtask. Therefore a loop that awaits must iterate over a copy.

/** A move copies all members, so it waits for as many removals, and for this many more. */
const REMOVALS_MIN = 16;
const DONE: IteratorReturnResult<undefined> = { done: true, value: undefined };

const NONE: unique symbol = Symbol("no member");

interface Table<Member> {
  readonly size: number;
  has(key: Member): boolean;
  delete(key: Member): boolean;
  clear(): void;
}

abstract class YoungCollection<Member, Others extends Table<Member>> {
  /** Only the collection itself writes this and the next fields. */
  size = 0;
  /** The oldest member, unless it has been deleted. */
  first: Member | typeof NONE = NONE;
  /** Changes whenever `first` gets a member. */
  firstVersion = 0;
  /** The number of members in the table. Reading it does not touch the table's memory. */
  otherCount = 0;
  others: Others | undefined;
  #removals = 0;
  #isMoveDue = false;

  protected abstract copy(): Others;

  has(key: Member): boolean {
    return key === this.first || (this.otherCount > 0 && (this.others as Others).has(key));
  }

  delete(key: Member): boolean {
    if (key === this.first) {
      this.dropFirst();
    } else if (this.otherCount > 0 && (this.others as Others).delete(key)) {
      this.#countRemovals(1);
    } else {
      return false;
    }
    this.size -= 1;
    return true;
  }

  clear(): void {
    this.dropFirst();
    this.size = 0;
    if (this.otherCount > 0) {
      this.others?.clear();
      this.#countRemovals(this.otherCount);
    }
  }

  protected dropFirst(): void {
    this.first = NONE;
  }

  /** Returns whether the key is `first` afterwards. */
  protected takeAsFirst(key: Member): boolean {
    if (this.size === 0) {
      this.first = key;
      this.firstVersion += 1;
      this.size = 1;
    }
    return key === this.first;
  }

  protected countOthers({ size }: Others): void {
    this.size += size - this.otherCount;
    this.otherCount = size;
  }

  #countRemovals(count: number): void {
    this.otherCount -= count;
    this.#removals += count;
    if (!this.#isMoveDue && this.#removals >= this.otherCount + REMOVALS_MIN) {
      this.#isMoveDue = true;
      void Promise.resolve().then(() => {
        this.others = this.copy();
        this.#removals = 0;
        this.#isMoveDue = false;
      });
    }
  }
}

/** Selects the key, the value or both of each member in an iteration. */
interface View<Collection, Item> {
  ofFirst(collection: Collection): Item;
  ofOthers(collection: Collection): Iterator<Item> | undefined;
}

type Counts = Pick<
  YoungCollection<unknown, Table<unknown>>,
  "first" | "firstVersion" | "otherCount"
>;

class Iteration<Collection extends Counts, Item> implements IterableIterator<Item> {
  readonly #collection: Collection;
  readonly #view: View<Collection, Item>;
  #firstVersion = 0;
  #others: Iterator<Item> | undefined;

  constructor(collection: Collection, view: View<Collection, Item>) {
    this.#collection = collection;
    this.#view = view;
  }

  [Symbol.iterator](): this {
    return this;
  }

  next(): IteratorResult<Item, undefined> {
    const collection = this.#collection;
    if (collection.first !== NONE && collection.firstVersion !== this.#firstVersion) {
      this.#firstVersion = collection.firstVersion;
      return { done: false, value: this.#view.ofFirst(collection) };
    }
    if (collection.otherCount === 0) {
      return DONE;
    }
    this.#others ??= this.#view.ofOthers(collection);
    return this.#others?.next() ?? DONE;
  }
}

const keys: View<YoungSet<unknown> | YoungMap<unknown, unknown>, unknown> = {
  ofFirst: ({ first }) => first,
  ofOthers: ({ others }) => others?.keys(),
};

const values: View<YoungMap<unknown, unknown>, unknown> = {
  ofFirst: ({ firstValue }) => firstValue,
  ofOthers: ({ others }) => others?.values(),
};

const entries: View<YoungMap<unknown, unknown>, unknown> = {
  ofFirst: ({ first, firstValue }) => [first, firstValue],
  ofOthers: ({ others }) => others?.entries(),
};

export class YoungSet<Item> extends YoungCollection<Item, Set<Item>> {
  protected copy(): Set<Item> {
    return new Set(this.others);
  }

  add(item: Item): void {
    if (!this.takeAsFirst(item)) {
      this.others ??= new Set();
      this.countOthers(this.others.add(item));
    }
  }

  /** Returns a copy of the members. It is much cheaper than spreading this object. */
  toArray(): Item[] {
    const first = this.first === NONE ? [] : [this.first as Item];
    return this.otherCount === 0 ? first : first.concat([...(this.others as Set<Item>)]);
  }

  [Symbol.iterator](): IterableIterator<Item> {
    return new Iteration(this, keys) as IterableIterator<Item>;
  }
}

export class YoungMap<Member, Value> extends YoungCollection<Member, Map<Member, Value>> {
  firstValue: Value | undefined;

  protected copy(): Map<Member, Value> {
    return new Map(this.others);
  }

  protected override dropFirst(): void {
    this.first = NONE;
    this.firstValue = undefined;
  }

  get(key: Member): Value | undefined {
    if (key === this.first) {
      return this.firstValue;
    }
    return this.otherCount === 0 ? undefined : this.others?.get(key);
  }

  set(key: Member, value: Value): void {
    if (this.takeAsFirst(key)) {
      this.firstValue = value;
    } else {
      this.others ??= new Map();
      this.countOthers(this.others.set(key, value));
    }
  }

  keys(): IterableIterator<Member> {
    return new Iteration(this, keys) as IterableIterator<Member>;
  }

  values(): IterableIterator<Value> {
    return new Iteration(this, values) as IterableIterator<Value>;
  }

  [Symbol.iterator](): IterableIterator<[Member, Value]> {
    return new Iteration(this, entries) as IterableIterator<[Member, Value]>;
  }
}
