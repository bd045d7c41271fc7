// The default store: maps on the JavaScript heap, up to a limit.

import { integerFrom, readOptions, withDefault } from "@millrace/client-core";
import { MillraceError } from "@millrace/protocol";
import {
  type DueEntries,
  type DueEntry,
  dueAtOf,
  type StateChanges,
  type StateStore,
  type StorePosition,
  type StoreProvider,
} from "./store.js";

/** Options of `memoryStore`. */
export interface MemoryStoreOptions {
  /**
   * The limit for the state of all tasks in the process. An entry counts as its key, its value and
   * 128 bytes. Default 512 MiB, at most 2 GiB.
   */
  readonly maxBytes?: number | undefined;
}

const ENTRY_OVERHEAD_BYTES = 128;
/** Keeps the number of entries below 2^24, the capacity of a `Map`. */
const BYTES_MAX = 2 ** 31;
const memoryStoreOptions = { maxBytes: withDefault(integerFrom(1, BYTES_MAX), 512 * 2 ** 20) };

interface Usage {
  readonly maxBytes: number;
  bytes: number;
}

/**
 * Keeps state in memory. Each start restores it from the changelog. At `maxBytes` the application
 * stops with `BUFFER_FULL`.
 */
export function memoryStore(options: MemoryStoreOptions = {}): StoreProvider {
  const usage = { ...readOptions(options, memoryStoreOptions), bytes: 0 };
  return { open: () => new MemoryStore(usage) };
}

const sizeOf = (key: string, entry: string | null | undefined): number =>
  typeof entry === "string" ? ENTRY_OVERHEAD_BYTES + key.length + entry.length : 0;

class MemoryStore implements StateStore {
  position: StorePosition | undefined;
  readonly #usage: Usage;
  readonly #operators = new Map<string, { readonly entries: Map<string, string>; bytes: number }>();

  constructor(usage: Usage) {
    this.#usage = usage;
  }

  get(name: string, key: string): string | undefined {
    return this.#operators.get(name)?.entries.get(key);
  }

  write(changes: StateChanges, position: StorePosition): void {
    for (const [name, changed] of changes) {
      const operator = this.#operators.get(name) ?? { entries: new Map(), bytes: 0 };
      this.#operators.set(name, operator);
      for (const [key, entry] of changed) {
        const growth = sizeOf(key, entry) - sizeOf(key, operator.entries.get(key));
        operator.bytes += growth;
        this.#usage.bytes += growth;
        if (entry === null) {
          operator.entries.delete(key);
        } else {
          operator.entries.set(key, entry);
        }
      }
    }
    this.position = position;
    if (this.#usage.bytes > this.#usage.maxBytes) {
      throw this.#fullError();
    }
  }

  earliest(name: string): DueEntries {
    const entries: DueEntry[] = [];
    for (const [key, entry] of this.#operators.get(name)?.entries ?? []) {
      const dueAt = dueAtOf(entry);
      if (dueAt !== undefined) {
        entries.push({ key, dueAt });
      }
    }
    return { entries, isComplete: true };
  }

  clear(): void {
    for (const { bytes } of this.#operators.values()) {
      this.#usage.bytes -= bytes;
    }
    this.#operators.clear();
    this.position = undefined;
  }

  close(): void {
    this.clear();
  }

  #fullError(): MillraceError {
    const { maxBytes } = this.#usage;
    const [store] = [...this.#operators].reduce((a, b) => (b[1].bytes > a[1].bytes ? b : a));
    return new MillraceError(
      "BUFFER_FULL",
      `the state exceeds the memory store's ${maxBytes} bytes, and the store "${store}" is its largest part; raise memoryStore({ maxBytes }), start more processes, or use diskStore()`,
      { retriable: false, details: { store, maxBytes } },
    );
  }
}
