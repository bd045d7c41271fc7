// The uncommitted output and state changes of a task. The effects of each record or timer can be
// rolled back until the next one begins.

import { textBytes } from "@millrace/client-core";
import type { TakenRecord } from "@millrace/client-producer/internal";
import { MillraceError, RECORD_BATCH_HEADER_BYTES, RecordBatchBuilder } from "@millrace/protocol";
import { type Changes, OperatorState, type StateJournal } from "../state/operator-state.js";
import type { StateChanges, StateStore, StorePosition } from "../state/store.js";

/** The `max.message.bytes` of the internal topics. */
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
  /** The `max.message.bytes` of the topics that are known at the start. */
  readonly limits: ReadonlyMap<string, number>;
}

export class PendingWork implements StateJournal {
  readonly store: StateJournal["store"];
  readonly #options: PendingWorkOptions;
  readonly #states = new Map<string, OperatorState>();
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
      throw tooLarge(`the state of one key exceeds ${ENTRY_BYTES_MAX} bytes; split it over keys`);
    }
    const previous = changes.get(key);
    this.#undo.push([changes, key, previous]);
    changes.set(key, entry);
    this.#options.budget.bytes -=
      previous === undefined
        ? OVERHEAD_BYTES + length
        : (entry?.length ?? 0) - (previous?.length ?? 0);
  }

  send(record: TakenRecord): void {
    const bytes = RecordBatchBuilder.estimateBytes(record);
    const limit = this.#options.limits.get(record.topic) ?? Number.POSITIVE_INFINITY;
    if (RECORD_BATCH_HEADER_BYTES + bytes > limit && exactBytes(record) > limit) {
      throw tooLarge(`a record for ${record.topic} exceeds its max.message.bytes of ${limit}`);
    }
    this.#records.push(record);
    this.#options.budget.bytes -= OVERHEAD_BYTES + bytes;
  }

  /** Keeps the effects of the current step. */
  keep(): void {
    this.#assertStoreWorks();
    this.#keptRecords = this.#records.length;
    if (this.#undo.length > 0) {
      this.#undo = [];
    }
  }

  /** Removes the effects of the current step. */
  rollBack(): void {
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

function exactBytes(record: TakenRecord): number {
  const builder = new RecordBatchBuilder({});
  builder.append(record);
  return builder.sizeBytes;
}

const tooLarge = (message: string): MillraceError =>
  new MillraceError("RECORD_TOO_LARGE", message, { fatal: false });
