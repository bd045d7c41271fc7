// The interface of the stores that hold an application's committed state.

/** New entries by the name of their operator and by key; null deletes the key. */
export type StateChanges = ReadonlyMap<string, ReadonlyMap<string, string | null>>;

/** The part of the changelog that a store reflects. */
export interface StorePosition {
  /** The offset at which a restore continues. */
  readonly offset: number;
  /** The records from `offset` on were written after this time, in milliseconds since 1970. */
  readonly atMs: number;
}

/** An entry's key, and the event time at which its operator must visit it. */
export interface DueEntry {
  readonly key: string;
  readonly dueAt: number;
}

/** The result of `StateStore.earliest`. */
export interface DueEntries {
  /** The entries, in any order. */
  readonly entries: readonly DueEntry[];
  /** False when the store has further entries, none of which is due before these. */
  readonly isComplete: boolean;
}

/**
 * The committed state of one task. Keys and entries are text. A store receives only committed
 * changes, so it needs no rollback, and it may lose its newest writes in a crash.
 */
export interface StateStore {
  /** The position of the last `write`; undefined for an empty store. */
  readonly position: StorePosition | undefined;
  /** Returns the entry of an operator's key. */
  get(name: string, key: string): string | undefined;
  /** Stores the changes and the position atomically. */
  write(changes: StateChanges, position: StorePosition): void;
  /** Returns at least the `count` entries of an operator whose `dueAtOf` is lowest. */
  earliest(name: string, count: number): DueEntries;
  /** Deletes all entries and the position. */
  clear(): void;
  /** Releases the store's memory and files. */
  close(): void;
}

/** The task that a store belongs to. */
export interface StoreIdentity {
  /** The application's name. */
  readonly application: string;
  /** The id of the changelog topic, which changes when the application is reset. */
  readonly changelogId: string;
  readonly partition: number;
}

/** Opens the store of each task that a process takes over. */
export interface StoreProvider {
  /** Opens a store, with the content that it had at its last `close` or with none. */
  open(identity: StoreIdentity): StateStore;
}

export const entryOf = (value: string, dueAt: number | undefined): string =>
  `${dueAt ?? ""}|${value}`;

export const valueIn = (entry: string): string => entry.slice(entry.indexOf("|") + 1);

/** Returns the event time at which an entry is due; undefined for an entry without one. */
export function dueAtOf(entry: string): number | undefined {
  const end = entry.indexOf("|");
  return end === 0 ? undefined : Number(entry.slice(0, end));
}
