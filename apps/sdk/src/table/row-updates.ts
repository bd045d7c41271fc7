// Changes a row by reading its key and appending with that version, again after each conflict.

import { throwIfAborted, underSignal } from "@millrace/client-core";
import { isMillraceError } from "@millrace/protocol";
import type { AbortSignalLike, ClientRuntime } from "@millrace/runtime";
import type { KeyLog } from "../keys/key-log.js";
import type { TypedRecord } from "../typed/typed-record.js";

const PAUSE_MS_MAX = 200;

export interface RowUpdate<ValueIn, ValueOut> {
  readonly log: KeyLog<ValueIn | null, TypedRecord<unknown, ValueOut | null>>;
  readonly change: (value: ValueOut | undefined) => Promise<ValueIn>;
  readonly signal: AbortSignalLike | undefined;
}

export interface UpdatedRow<Value> {
  readonly value: Value;
  readonly version: string;
}

export class RowUpdates {
  readonly #runtime: ClientRuntime;
  /** By row: settles when its last update has ended. Updates of one row would only conflict. */
  readonly #lastInLine = new Map<string, Promise<unknown>>();

  constructor(runtime: ClientRuntime) {
    this.#runtime = runtime;
  }

  run<In, Out>(id: string, update: RowUpdate<In, Out>): Promise<UpdatedRow<In>> {
    const before = this.#lastInLine.get(id) ?? Promise.resolve();
    const result = underSignal(before, update.signal).then(() => this.#store(update));
    const turn = Promise.allSettled([before, result]).then(() => {
      if (this.#lastInLine.get(id) === turn) {
        this.#lastInLine.delete(id);
      }
    });
    this.#lastInLine.set(id, turn);
    return result;
  }

  /** Resolves when the updates that have begun have ended. */
  async ended(): Promise<void> {
    await Promise.all(this.#lastInLine.values());
  }

  async #store<In, Out>({ change, log, signal }: RowUpdate<In, Out>): Promise<UpdatedRow<In>> {
    const { clock, random } = this.#runtime;
    for (let conflicts = 0; ; conflicts++) {
      const { record, version: expect } = await log.latest({ signal });
      const value = await change(
        record === undefined || record.untyped.value === null ? undefined : (record.value as Out),
      );
      try {
        const { version } = await log.append({ value }, { expect, signal });
        return { value, version };
      } catch (error) {
        if (!isMillraceError(error) || error.code !== "VERSION_CONFLICT") {
          throw error;
        }
      }
      await clock.sleep(random.below(Math.min(2 ** conflicts, PAUSE_MS_MAX)));
      throwIfAborted(signal);
    }
  }
}
