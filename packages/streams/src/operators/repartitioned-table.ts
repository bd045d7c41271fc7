// A table whose records first move to the murmur2 partition of their key, through a `keyBy` topic.
// The records of that topic and the table's entries have the same value:
//
//   PARTITION,TIMESTAMP,=VALUE    the record's partition in the user's topic, and its content
//   PARTITION,TIMESTAMP,          a tombstone
//
// A key can have records in several partitions of the user's topic. Between those the later
// timestamp wins, as in `client.table`.

import { partitionForKey } from "@millrace/protocol";
import { text } from "millrace";
import { unpack, unpackBytes } from "../state/packed.js";
import { type Node, outputOf, type Push } from "../topology/graph.js";
import { withValue } from "./stateless.js";
import type { TableSource } from "./tables.js";
import {
  checkRow,
  noteRow,
  readRow,
  type TableChange,
  type TableTopic,
  tableInput,
} from "./topic-table.js";
import { inputOf, requireKey, sourceNode } from "./topics.js";

/** A tombstone stays until all partitions have passed its timestamp by this much. */
const TOMBSTONE_MS = 86_400_000;

interface MovedRow {
  readonly partition: number;
  readonly timestamp: number;
  readonly packed: string | null;
}

export function parseMovedRow(entry: string): MovedRow {
  const [partition = "", timestamp = ""] = entry.split(",", 2);
  const content = entry.slice(partition.length + timestamp.length + 2);
  const packed = content === "" ? null : content.slice(1);
  return { partition: Number(partition), timestamp: Number(timestamp), packed };
}

const replaces = (row: MovedRow, known: MovedRow): boolean =>
  row.partition === known.partition ||
  (row.timestamp - known.timestamp || row.partition - known.partition) > 0;

/** Returns the table, and the nodes that go before its node. */
export function repartitionedTable(
  table: TableTopic,
  keyByTopic: string,
): TableSource & { readonly feeders: readonly Node[] } {
  const { topic: name } = table;
  const source = sourceNode(tableInput(table));
  const mover: Node = {
    parents: [outputOf(source)],
    repartitionsTo: keyByTopic,
    create(task) {
      const partitions = task.partitionsOf(keyByTopic);
      const push: Push = (record, optionalId) => {
        const id = requireKey(optionalId, name);
        const { holder, keyBytes, packed, partition }: TableChange = record.value;
        const timestamp = Math.max(record.timestamp, 0);
        task.send({
          topic: keyByTopic,
          partition: holder ?? partitionForKey(keyBytes as Uint8Array, partitions),
          key: unpack(id),
          value: `${partition},${timestamp},${packed === null ? "" : `=${packed}`}`,
          headers: record.headers,
          timestamp,
        });
      };
      return { inputs: [push] };
    },
  };
  const key = { ...table.key, readWithId: undefined };
  const node: Node = {
    parents: [],
    input: inputOf({ topic: keyByTopic, role: "keyBy", key, value: text(), copiesTable: name }),
    store: { name, kind: "repartitioned table" },
    create(task, emit) {
      const state = task.state(name);
      const push: Push = (record, optionalId) => {
        const id = requireKey(optionalId, name);
        const row = parseMovedRow(record.value);
        const known = state.get(id);
        if (known === undefined || replaces(row, parseMovedRow(known))) {
          const bytes = row.packed === null ? null : unpackBytes(row.packed);
          const checked = checkRow(table, id, bytes, task.hasSchemaIds);
          noteRow(task, name, id, checked);
          const dueAt = row.packed === null ? row.timestamp + TOMBSTONE_MS : undefined;
          state.set(id, record.value, dueAt);
          emit(withValue(record, checked.value), id);
        }
      };
      return { inputs: [push], fire: (id) => state.delete(id) };
    },
  };
  const packedIn = (entry: string | undefined): string | null =>
    entry === undefined ? null : parseMovedRow(entry).packed;
  return {
    feeders: [source, mover],
    node,
    name,
    read(state, id, hasSchemaIds) {
      const packed = packedIn(state.get(id));
      return packed === null ? undefined : readRow(table, id, unpackBytes(packed), hasSchemaIds);
    },
  };
}
