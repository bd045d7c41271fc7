// The state of one operator in one task, in three layers: pending changes, the changes of the
// commit in flight, and the committed store.

import { Budget } from "@millrace/runtime";
import TinyQueue from "tinyqueue";
import type { DueEntry } from "./store.js";
import { dueAtOf, entryOf, type StateStore, valueIn } from "./store.js";

/** The event time before the first record. */
export const NO_TIME = -1;
/** The number of timers that one read of the store brings into memory. */
const TIMER_PAGE = new Budget("streams.timers", 10_000);

/** Orders timers by their time, and then by their key. */
const newHeap = (): TinyQueue<DueEntry> =>
  new TinyQueue<DueEntry>(
    [],
    (a, b) => a.dueAt - b.dueAt || Number(a.key > b.key) - Number(a.key < b.key),
  );

export type Changes = Map<string, string | null>;

/** The task's bookkeeping for the changes of all its operators. */
export interface StateJournal {
  readonly store: Pick<StateStore, "earliest" | "get">;
  /** Applies a change so that it can be rolled back. */
  change(changes: Changes, key: string, entry: string | null): void;
}

export class OperatorState {
  readonly name: string;
  /** The operator's event time, which never decreases. */
  time = NO_TIME;
  readonly #journal: StateJournal;
  #pending: Changes = new Map();
  #sealed: Changes = new Map();
  /** Holds every timer before `#horizon`, and outdated timers that `nextDue` skips. */
  #timers = newHeap();
  #horizon = Number.NEGATIVE_INFINITY;
  /** The size at which the heap is rebuilt, to drop outdated and distant timers. */
  #timersMax = 0;

  constructor(name: string, journal: StateJournal) {
    this.name = name;
    this.#journal = journal;
  }

  get(key: string): string | undefined {
    const entry = this.#entry(key);
    return entry === undefined ? undefined : valueIn(entry);
  }

  dueAt(key: string): number | undefined {
    const entry = this.#entry(key);
    return entry === undefined ? undefined : dueAtOf(entry);
  }

  /** Stores a value. With `dueAt`, the operator's `fire` gets the key at that event time. */
  set(key: string, value: string, dueAt?: number): void {
    this.replace(key, value, dueAt);
    if (dueAt !== undefined && dueAt <= this.#horizon) {
      this.#timers.push({ key, dueAt });
    }
  }

  /** A cheaper `set` for a key that exists with the same `dueAt`. */
  replace(key: string, value: string, dueAt: number | undefined): void {
    this.#journal.change(this.#pending, key, entryOf(value, dueAt));
  }

  delete(key: string): void {
    this.#journal.change(this.#pending, key, null);
  }

  /** Returns the earliest entry that is due. It stays due until the operator changes it. */
  nextDue(time = this.time): DueEntry | undefined {
    for (;;) {
      const timer = this.#timers.peek();
      const isExhausted = timer === undefined && this.#horizon <= time;
      if (isExhausted || this.#timers.length > this.#timersMax) {
        this.#loadTimers();
      } else if (timer === undefined || timer.dueAt > time) {
        return undefined;
      } else if (this.dueAt(timer.key) === timer.dueAt) {
        return timer;
      } else {
        this.#timers.pop();
      }
    }
  }

  /** Hands the pending changes to a commit. They stay readable until `committed`. */
  seal(): Changes {
    this.#sealed = this.#pending;
    this.#pending = new Map();
    return this.#sealed;
  }

  committed(): void {
    this.#sealed = new Map();
  }

  #entry(key: string): string | undefined {
    let entry = this.#pending.get(key);
    if (entry === undefined) {
      entry = this.#sealed.get(key);
    }
    return entry === undefined ? this.#journal.store.get(this.name, key) : (entry ?? undefined);
  }

  #loadTimers(): void {
    // Each uncommitted change may outdate one stored timer.
    const count = TIMER_PAGE.limit + this.#pending.size + this.#sealed.size;
    const { entries, isComplete } = this.#journal.store.earliest(this.name, count);
    this.#timers = newHeap();
    this.#horizon = isComplete ? Number.POSITIVE_INFINITY : Number.NEGATIVE_INFINITY;
    for (const timer of entries) {
      this.#horizon = Math.max(this.#horizon, timer.dueAt);
      this.#timers.push(timer);
    }
    for (const changes of [this.#sealed, this.#pending]) {
      for (const [key, entry] of changes) {
        const dueAt = entry === null ? undefined : dueAtOf(entry);
        if (dueAt !== undefined && dueAt <= this.#horizon) {
          this.#timers.push({ key, dueAt });
        }
      }
    }
    this.#timersMax = 2 * this.#timers.length + 10 * TIMER_PAGE.limit;
  }
}
