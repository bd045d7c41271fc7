// Changes a row by reading its key and appending with that version, again after each conflict.

import { throwIfAborted, underSignal } from "@millrace/client-core";
import {
  isMillraceError,
  RECORD_BATCH_HEADER_BYTES,
  RecordBatchBuilder,
  type RecordInput,
} from "@millrace/protocol";
import type { AbortSignalLike, ClientRuntime } from "@millrace/runtime";
import type { KeyLog } from "../keys/key-log.js";
import type { KeyLatest } from "../keys/key-options.js";
import type { TypedRecord } from "../typed/typed-record.js";

const PAUSE_MS_MAX = 200;

const sizeOf = (record: RecordInput): number =>
  RECORD_BATCH_HEADER_BYTES + RecordBatchBuilder.estimateBytes(record);

export interface RowUpdate<ValueIn, ValueOut> {
  readonly log: KeyLog<ValueIn | null, TypedRecord<unknown, ValueOut | null>>;
  readonly latest: () => Promise<KeyLatest<TypedRecord<unknown, ValueOut | null>>>;
  readonly change: (value: ValueOut | undefined) => Promise<ValueIn>;
  readonly signal: AbortSignalLike | undefined;
  /** The size from which the topic holds a row only in compressed form. */
  readonly plainBytesMax: () => number;
  readonly appendCompressed: (value: ValueIn, expect: string) => Promise<unknown>;
}

export interface UpdatedRow<Value> {
  readonly value: Value;
  /** Undefined for a compressed row. */
  readonly version: string | undefined;
}

export async function updateRow<In, Out>(
  { clock, random }: ClientRuntime,
  { appendCompressed, change, latest, log, plainBytesMax, signal }: RowUpdate<In, Out>,
): Promise<UpdatedRow<In>> {
  for (let conflicts = 0; ; conflicts++) {
    const { record, version: expect } = await latest();
    const isEmpty = record === undefined || record.untyped.value === null;
    const value = await underSignal(change(isEmpty ? undefined : (record.value as Out)), signal);
    try {
      if (record !== undefined && sizeOf(record.untyped) > plainBytesMax()) {
        await appendCompressed(value, expect);
        return { value, version: undefined };
      }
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
