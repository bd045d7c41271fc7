// The table of a topic. It stores the topic's bytes, because a schema may read another type than
// it writes.

import { withPrefix } from "@millrace/client-schemas";
import { MillraceError, reasonOf } from "@millrace/protocol";
import { SchemaNeeded } from "millrace/internal";
import { describeKey, pack, unpackBytes } from "../state/packed.js";
import type { Input, Node, Push, TaskContext } from "../topology/graph.js";
import { NO_HEADERS } from "../topology/topic-serde.js";
import { MissedTombstone } from "./missed-tombstone.js";
import { withValue } from "./stateless.js";
import type { TableSource } from "./tables.js";
import { inputOf, requireKey, undecodable } from "./topics.js";

export interface TableTopic extends Pick<Input, "key" | "topic" | "value"> {
  /**
   * Returns whether a record with an invalid value fails. Otherwise only a join that reads it fails,
   * so that a later record can repair the key.
   */
  isStrict(): boolean;
}

/** A decoded value: null for a tombstone, and for an invalid value, which has a `problem`. */
interface CheckedRow {
  readonly value: unknown;
  readonly problem?: MillraceError | undefined;
}

/** The value of a record that `tableInput` has decoded. */
export interface TableChange extends CheckedRow {
  /** The value's bytes; null for a tombstone. */
  readonly packed: string | null;
  readonly partition: number;
  /** The key as the topic has it, with its schema id. */
  readonly keyBytes: Uint8Array | null;
  /** For a missed tombstone, the task that has the row. */
  readonly holder: number | undefined;
}

/** @throws MillraceError `INVALID_RECORD`; SchemaNeeded */
export function readRow(
  table: TableTopic,
  id: string,
  bytes: Uint8Array,
  hasIds: boolean,
): unknown {
  const { topic, value: serde } = table;
  try {
    return hasIds && serde.readWithId
      ? serde.readWithId(bytes, NO_HEADERS)
      : serde.deserialize(bytes);
  } catch (cause) {
    if (cause instanceof SchemaNeeded) {
      throw cause;
    }
    const remedy = table.isStrict()
      ? "Write a valid value or a tombstone for that key, and let deadLetter take this record"
      : "Write a valid value or a tombstone for that key";
    throw new MillraceError(
      "INVALID_RECORD",
      `the key ${describeKey(id)} of ${topic} has an invalid value: ${reasonOf(cause)}. ${remedy}`,
      { cause, fatal: false, details: { topic } },
    );
  }
}

/** @throws SchemaNeeded */
export function checkRow(
  table: TableTopic,
  id: string,
  bytes: Uint8Array | null,
  hasIds: boolean,
): CheckedRow {
  try {
    return { value: bytes === null ? null : (readRow(table, id, bytes, hasIds) ?? null) };
  } catch (error) {
    if (error instanceof SchemaNeeded) {
      throw error;
    }
    return { value: null, problem: error as MillraceError };
  }
}

/** Keeps a warning for as long as a key's latest value is invalid. */
export function noteRow(
  { warnings }: TaskContext,
  topic: string,
  id: string,
  { problem }: CheckedRow,
): void {
  if (problem === undefined && warnings.isEmpty) {
    return;
  }
  const subject = `${topic}/${id}`;
  warnings.delete(subject);
  if (problem !== undefined) {
    warnings.add(subject, problem.message);
  }
}

export function tableInput(table: TableTopic): Input {
  const { key, topic, value: serde } = table;
  const input = inputOf({
    topic,
    role: "table",
    key,
    value: {
      serialize: (data) => (data === null ? null : serde.serialize(data)),
      deserialize: (bytes) => bytes,
    },
  });
  const decode: Input["decode"] = (source, hasSchemaIds) => {
    const holder = source instanceof MissedTombstone ? source.holder : undefined;
    const { record, id } = input.decode(source, hasSchemaIds && holder === undefined);
    const { headers, key: keyBytes, partition, value } = source;
    const hasId = hasSchemaIds && serde.readWithId !== undefined;
    const bytes = value && hasId ? withPrefix("value", value, headers) : value;
    const packed = bytes && pack(bytes);
    const row = checkRow(table, requireKey(id, topic), bytes, hasSchemaIds);
    if (row.problem !== undefined && table.isStrict()) {
      throw undecodable(source, "value", row.problem);
    }
    const change: TableChange = {
      value: row.value,
      problem: row.problem,
      packed,
      partition,
      keyBytes,
      holder,
    };
    return { record: withValue(record, change), id };
  };
  return { ...input, decode };
}

export function topicTable(table: TableTopic): TableSource {
  const { topic: name } = table;
  const node: Node = {
    parents: [],
    input: tableInput(table),
    store: { name, kind: "table" },
    create(task, emit) {
      const state = task.state(name);
      const push: Push = (record, optionalId) => {
        const id = requireKey(optionalId, name);
        const { packed, value }: TableChange = record.value;
        noteRow(task, name, id, record.value);
        task.checkKey();
        if (packed === null) {
          state.delete(id);
        } else {
          state.set(id, packed);
        }
        emit(withValue(record, value), id);
      };
      return { inputs: [push] };
    },
  };
  return {
    node,
    name,
    read(state, id, hasSchemaIds) {
      const packed = state.get(id);
      return packed === undefined
        ? undefined
        : readRow(table, id, unpackBytes(packed), hasSchemaIds);
    },
  };
}
