// Turns a table's records into rows. Under `onInvalid: "fail"`, a record that does not fit becomes
// a row with an error, which the key's next record replaces.

import type { ConsumerRecord } from "@millrace/client-consumer";
import { MillraceError, reasonOf } from "@millrace/protocol";
import { type OnInvalid, readTyped } from "../typed/typed-consumer.js";
import { issuesOf, type TypedRecord } from "../typed/typed-record.js";
import { idOf, type Row } from "./rows.js";
import type { TableTypes } from "./table-types.js";

const KEY_LENGTH_MAX = 100;

type Types<Key, Value> = TableTypes<never, Key, never, Value>;

export interface IdentifiedRow<Key, Value> {
  readonly id: string;
  readonly row: Row<Key, Value>;
}

/**
 * Resolves with undefined for a record that `onInvalid` has dealt with.
 * @throws MillraceError `INVALID_RECORD` for a record without a key, which no record can replace
 */
export async function decodeRow<Key, Value>(
  record: ConsumerRecord,
  types: Types<Key, Value>,
  onInvalid: OnInvalid,
): Promise<IdentifiedRow<Key, Value> | undefined> {
  try {
    const typed = await readTyped(record, { serdes: types.serdes, onInvalid });
    return typed && { id: types.idOfRecord(typed), row: rowOf(record, typed) };
  } catch (error) {
    if (onInvalid !== "fail" || issuesOf(error) === undefined) {
      throw error;
    }
    return await invalidRow(record, types, error as MillraceError);
  }
}

function rowOf<Key, Value>(
  { offset, partition, timestamp, value: bytes }: ConsumerRecord,
  { key, value }: Pick<TypedRecord<Key, Value | null>, "key" | "value">,
): Row<Key, Value> {
  const isTombstone = bytes === null;
  return {
    key,
    value: isTombstone ? undefined : (value as Value),
    partition,
    offset,
    timestamp,
    isTombstone,
  };
}

async function invalidRow<Key, Value>(
  record: ConsumerRecord,
  types: Types<Key, Value>,
  misfit: MillraceError,
): Promise<IdentifiedRow<Key, Value>> {
  const errorWith = (remedy: string): MillraceError =>
    new MillraceError("INVALID_RECORD", `${reasonOf(misfit)}. ${remedy}, or set onInvalid`, {
      cause: misfit.cause,
      details: misfit.details,
      fatal: false,
      retriable: false,
    });
  if (record.key === null) {
    throw errorWith("Remove the record with `millrace topics trim`");
  }
  const value = { ...types.serdes.value, deserialize: () => null };
  const keyed = await readTyped(record, { serdes: { ...types.serdes, value }, onInvalid: "skip" });
  const id = keyed === undefined ? idOf(record.key) : types.idOfRecord(keyed);
  const name = id.startsWith("\ud800")
    ? `with the bytes ${id.slice(1, KEY_LENGTH_MAX)}`
    : JSON.stringify(id.slice(0, KEY_LENGTH_MAX));
  const error = errorWith(
    `Write ${keyed === undefined ? "" : "a valid value or "}a tombstone for the key ${name}`,
  );
  const row = rowOf<Key, Value>(record, { key: keyed?.key as Key, value: null });
  return { id, row: { ...row, error } };
}
