// Memory whose changes can be undone. A state machine keeps all its state in maps of a store; the
// shard notes how to undo what each command changed, until the log has committed it.

/** Takes one change back. */
export type Undo = () => void;

type EntryKey = string | number;

export class Store {
  readonly #onChange: ((change: string) => void) | undefined;
  #undos: Undo[] | undefined;

  /** @param onChange receives the `changeOf` of each entry that changed */
  constructor(onChange?: (change: string) => void) {
    this.#onChange = onChange;
  }

  /** A new, empty map. `name` tells the maps of one store apart in `changeOf`. */
  map<Key extends EntryKey, Value>(name: string): StoreMap<Key, Value> {
    return new StoreMap<Key, Value>(this, name);
  }

  /**
   * For state that is no entry of a map, such as a counter: `undo` takes back a change that was
   * just made.
   */
  onUndo(undo: Undo): void {
    this.#undos?.push(undo);
  }

  /** @internal */
  changed(name: string, key: EntryKey): void {
    this.#onChange?.(`${name}/${key}`);
  }

  /**
   * Runs `change` and returns how to take back what it did. When it throws, nothing has changed.
   * @internal
   */
  record(change: () => void): readonly Undo[] {
    const undos: Undo[] = [];
    this.#undos = undos;
    try {
      change();
    } catch (error) {
      this.#undos = undefined;
      undoAll(undos);
      throw error;
    } finally {
      this.#undos = undefined;
    }
    return undos;
  }
}

/** Newest first. */
export function undoAll(undos: readonly Undo[]): void {
  for (let index = undos.length - 1; index >= 0; index--) {
    undos[index]?.();
  }
}

/**
 * A map of entries that are replaced, never changed: `set` freezes them. The order of the entries
 * is no part of the state (an undone deletion puts its entry last), so a decision that depends on
 * an order must sort.
 */
export class StoreMap<Key extends EntryKey, Value> extends Map<Key, Value> {
  readonly #store: Store;
  readonly #name: string;

  /** @internal Made by `Store.map`. */
  constructor(store: Store, name: string) {
    super();
    this.#store = store;
    this.#name = name;
  }

  /** Returns the `waitFor` with which a decision is repeated when this entry is set or deleted. */
  changeOf(key: Key): string {
    return `${this.#name}/${key}`;
  }

  override set(key: Key, value: Value): this {
    const before = this.get(key);
    const wasThere = before !== undefined || this.has(key);
    this.#write(key, frozen(value), true);
    this.#store.onUndo(() => this.#write(key, before, wasThere));
    return this;
  }

  /** The native method would bypass `set`, so that nothing could undo the entry. */
  override getOrInsert(key: Key, value: Value): Value {
    return this.getOrInsertComputed(key, () => value);
  }

  override getOrInsertComputed(key: Key, compute: (key: Key) => Value): Value {
    if (!this.has(key)) {
      this.set(key, compute(key));
    }
    return this.get(key) as Value;
  }

  override delete(key: Key): boolean {
    if (!this.has(key)) {
      return false;
    }
    const before = this.get(key);
    this.#write(key, undefined, false);
    this.#store.onUndo(() => this.#write(key, before, true));
    return true;
  }

  override clear(): void {
    for (const key of this.keys()) {
      this.delete(key);
    }
  }

  #write(key: Key, value: Value | undefined, isThere: boolean): void {
    if (isThere) {
      super.set(key, value as Value);
    } else {
      super.delete(key);
    }
    this.#store.changed(this.#name, key);
  }
}

/** Byte arrays cannot be frozen, and a frozen map can still be changed. */
function frozen<Value>(value: Value): Value {
  return ArrayBuffer.isView(value) ? value : Object.freeze(value);
}
