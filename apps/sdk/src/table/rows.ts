// The latest record of each key. Keys are equal when their bytes are.

import type { MillraceError } from "@millrace/protocol";
import { createTextDecoder, createTextEncoder } from "@millrace/runtime";

/** A change of one key of a table. */
export interface TableChange<Key, Value> {
  readonly key: Key;
  /** The new value; undefined when the key was deleted. */
  readonly value: Value | undefined;
}

export interface Row<Key, Value> extends TableChange<Key, Value> {
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: number;
  readonly isTombstone: boolean;
  /** The error of a record that does not fit the types. Such a row has no value. */
  readonly error?: MillraceError;
}

const decoder = createTextDecoder({ fatal: true });
const encoder = createTextEncoder();

/**
 * Returns a map key for a serialized key. Text never contains the lone surrogate that marks bytes.
 */
export function idOf(key: Uint8Array | string): string {
  if (typeof key === "string") {
    return /[\ud800-\udfff]/.test(key) ? idOf(encoder.encode(key)) : key;
  }
  try {
    return decoder.decode(key);
  } catch {
    return `\ud800${key.join()}`;
  }
}

/** Removes the tombstones, which a load keeps because it reads the partitions in any order. */
export function dropTombstones(rows: Map<string, Row<unknown, unknown>>): void {
  for (const [id, { isTombstone }] of rows) {
    if (isTombstone) {
      rows.delete(id);
    }
  }
}
