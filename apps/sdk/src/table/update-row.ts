// Changes a row by reading its key and appending with that version, again after each conflict.

import { throwIfAborted, underSignal } from "@millrace/client-core";
import { isMillraceError } from "@millrace/protocol";
import type { AbortSignalLike, ClientRuntime } from "@millrace/runtime";
import type { KeyLog } from "../keys/key-log.js";
import type { KeyLatest } from "../keys/key-options.js";
import type { TypedRecord } from "../typed/typed-record.js";

const PAUSE_MS_MAX = 200;

export interface RowUpdate<ValueIn, ValueOut> {
  readonly log: KeyLog<ValueIn | null, TypedRecord<unknown, ValueOut | null>>;
  readonly latest: () => Promise<KeyLatest<TypedRecord<unknown, ValueOut | null>>>;
  readonly change: (value: ValueOut | undefined) => Promise<ValueIn>;
  readonly signal: AbortSignalLike | undefined;
}

export interface UpdatedRow<Value> {
  readonly value: Value;
  readonly version: string;
}

export async function updateRow<In, Out>(
  { clock, random }: ClientRuntime,
  { change, latest, log, signal }: RowUpdate<In, Out>,
): Promise<UpdatedRow<In>> {
  for (let conflicts = 0; ; conflicts++) {
    const { record, version: expect } = await latest();
    const isEmpty = record === undefined || record.untyped.value === null;
    const value = await underSignal(change(isEmpty ? undefined : (record.value as Out)), signal);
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
