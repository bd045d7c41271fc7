// A cache within a budget of bytes, which evicts the least recently used entries.

import type { Budget } from "@millrace/runtime";

/** The memory of an entry's key and objects. */
const ENTRY_BYTES = 1024;

export class SizedCache<Value> {
  readonly #budget: Budget;
  readonly #sizeOf: (value: Value) => number;
  readonly #onEvicted: ((key: string, value: Value) => void) | undefined;
  readonly #entries = new Map<string, Value>();
  #sizeBytes = 0;

  constructor(
    budget: Budget,
    sizeOf: (value: Value) => number,
    onEvicted?: (key: string, value: Value) => void,
  ) {
    this.#budget = budget;
    this.#sizeOf = sizeOf;
    this.#onEvicted = onEvicted;
  }

  get(key: string): Value | undefined {
    const value = this.#entries.get(key);
    if (value !== undefined) {
      this.#entries.delete(key);
      this.#entries.set(key, value);
    }
    return value;
  }

  /** The new entry stays, whatever its size. */
  set(key: string, value: Value): void {
    this.delete(key);
    this.#sizeBytes += ENTRY_BYTES + this.#sizeOf(value);
    for (const [oldKey, oldValue] of this.#entries) {
      if (this.#sizeBytes <= this.#budget.limit) {
        break;
      }
      this.delete(oldKey);
      this.#onEvicted?.(oldKey, oldValue);
    }
    this.#entries.set(key, value);
  }

  delete(key: string): void {
    const value = this.#entries.get(key);
    if (value !== undefined) {
      this.#entries.delete(key);
      this.#sizeBytes -= ENTRY_BYTES + this.#sizeOf(value);
    }
  }
}
