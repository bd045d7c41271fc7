// The uncommitted output and state changes of a task. The effects of each record or timer can be
// rolled back until the next one begins.

import { textBytes } from "@millrace/client-core";
import { type TakenRecord, withCopiedBytes } from "@millrace/client-producer";
import { headersOfCopy, MillraceError, RecordBatchBuilder } from "@millrace/protocol";
import { type Changes, OperatorState, type StateJournal } from "../state/operator-state.js";
import type { StateChanges, StateStore, StorePosition } from "../state/store.js";
import { SizeTrials } from "./size-trials.js";

/** The `max.message.bytes` of the changelog, and the least of a `keyBy` topic. */
export const INTERNAL_MESSAGE_BYTES = 4 * 2 ** 20;
/** Leaves room for the batch's header and the operator's name. */
const ENTRY_BYTES_MAX = INTERNAL_MESSAGE_BYTES - 1024;
/** The estimated memory of a record or a change beside its content. */
const OVERHEAD_BYTES = 100;

/** Limits the uncommitted work of all tasks of a process. */
export interface Budget {
  /** The remaining bytes. Tasks stop at 0, until a commit refills the budget. */
  bytes: number;
}

export interface PendingWorkOptions {
  readonly store: StateStore;
  readonly budget: Budget;
  /** Throws if a record's topic cannot take it, and returns false while that is unknown. */
  readonly checkOutput?: (record: TakenRecord, trials: SizeTrials) => boolean;
}

export class PendingWork implements StateJournal {
  readonly store: StateJournal["store"];
  /** The current step has sent a record whose topic, schema or compressed size is not known yet. */
  hasUncheckedOutput = false;
  readonly #options: PendingWorkOptions;
  readonly #states = new Map<string, OperatorState>();
  readonly #trials = new SizeTrials();
  #records: TakenRecord[] = [];
  /** The number of records before the current step. */
  #keptRecords = 0;
  #undo: [changes: Changes, key: string, previous: string | null | undefined][] = [];
  #storeFailure: { readonly error: unknown } | undefined;

  constructor(options: PendingWorkOptions) {
    const { store } = options;
    this.#options = options;
    this.store = {
      earliest: (name, count) => store.earliest(name, count),
      get: (name, key) => {
        try {
          return store.get(name, key);
        } catch (error) {
          this.#storeFailure = { error };
          throw error;
        }
      },
    };
  }

  state(name: string): OperatorState {
    const state = this.#states.get(name) ?? new OperatorState(name, this);
    this.#states.set(name, state);
    return state;
  }

  change(changes: Changes, key: string, entry: string | null): void {
    const length = key.length + (entry?.length ?? 0);
    // A character takes up to three bytes.
    if (3 * length > ENTRY_BYTES_MAX && textBytes(key + entry).length > ENTRY_BYTES_MAX) {
      const message = `the state of one key exceeds ${ENTRY_BYTES_MAX} bytes; split it over keys`;
      throw new MillraceError("RECORD_TOO_LARGE", message, { fatal: false });
    }
    const previous = changes.get(key);
    this.#undo.push([changes, key, previous]);
    changes.set(key, entry);
    this.#options.budget.bytes -=
      previous === undefined
        ? OVERHEAD_BYTES + length
        : (entry?.length ?? 0) - (previous?.length ?? 0);
  }

  send(output: TakenRecord): void {
    // Several results may inherit the record id of one input.
    const headers =
      output.recordId === undefined
        ? output.headers && headersOfCopy(output.headers)
        : output.headers;
    const record = withCopiedBytes(headers === output.headers ? output : { ...output, headers });
    const bytes = RecordBatchBuilder.estimateBytes(record);
    if (this.#options.checkOutput?.(record, this.#trials) === false) {
      this.hasUncheckedOutput = true;
      return;
    }
    this.#records.push(record);
    this.#options.budget.bytes -= OVERHEAD_BYTES + bytes;
  }

  /** Returns whether the work since the last commit has a record for the topic. */
  writesTo(topic: string): boolean {
    return this.#records.some((record) => record.topic === topic);
  }

  /** Keeps the effects of the current step. */
  keep(): void {
    this.#assertStoreWorks();
    this.hasUncheckedOutput = false;
    this.#trials.clear();
    this.#keptRecords = this.#records.length;
    if (this.#undo.length > 0) {
      this.#undo = [];
    }
  }

  /** Removes the effects of the current step. */
  rollBack(): void {
    this.hasUncheckedOutput = false;
    this.#trials.rewind();
    this.#records.length = this.#keptRecords;
    for (const [changes, key, previous] of this.#undo.splice(0).reverse()) {
      if (previous === undefined) {
        changes.delete(key);
      } else {
        changes.set(key, previous);
      }
    }
    this.#assertStoreWorks();
  }

  /** Takes all kept work for a commit. The next `seal` must wait for `committed`. */
  seal(): { records: TakenRecord[]; changes: StateChanges } {
    const records = this.#records;
    this.#records = [];
    this.#keptRecords = 0;
    const changes = new Map([...this.#states].map(([name, state]) => [name, state.seal()]));
    return { records, changes };
  }

  committed(changes: StateChanges, position: StorePosition): void {
    this.#options.store.write(changes, position);
    for (const state of this.#states.values()) {
      state.committed();
    }
  }

  /** A failure of the store is no fault of the record, even if an operator caught it. */
  #assertStoreWorks(): void {
    if (this.#storeFailure !== undefined) {
      throw this.#storeFailure.error;
    }
  }
}
