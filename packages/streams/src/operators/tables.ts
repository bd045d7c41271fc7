// Tables: the latest value of each key, read from a topic or aggregated from a stream.

import { withPrefix } from "@millrace/client-schemas/internal";
import type { Codec } from "../state/codec.js";
import { pack, unpackBytes } from "../state/packed.js";
import type { Node, Output, Push, StreamRecord, Untyped } from "../topology/graph.js";
import { NO_HEADERS, type TopicSerde } from "../topology/topic-serde.js";
import { withResult, withValue } from "./stateless.js";
import { type InputOptions, inputOf, requireKey } from "./topics.js";

/** A table's node, and the way to read its entries. */
export interface TableSource {
  readonly node: Node;
  readonly name: string;
  /** @throws SchemaNeeded */
  read(text: string, hasSchemaIds: boolean): unknown;
}

/** An aggregation over the records of a key or a window. */
export interface Aggregation {
  readonly name: string;
  readonly kind: "count" | "reduce" | "aggregate";
  readonly codec: Codec<Untyped>;
  /** Returns the result of a first record. */
  first(record: StreamRecord<Untyped, Untyped>): unknown;
  add(result: Untyped, record: StreamRecord<Untyped, Untyped>): unknown;
  /** Combines the results of two sessions. */
  readonly merge?: ((earlier: Untyped, later: Untyped) => unknown) | undefined;
}

/** Adds a record to a stored result, if there is one. */
export const fold = (
  { add, codec, first }: Aggregation,
  stored: string | undefined,
  record: StreamRecord<unknown, unknown>,
): unknown => (stored === undefined ? first(record) : add(codec.read(stored), record));

/** The table stores the topic's bytes, because a schema may read another type than it writes. */
export function topicTable(options: Pick<InputOptions, "key" | "topic" | "value">): TableSource {
  const { topic: name, value: serde } = options;
  const { readWithId } = serde;
  const value: TopicSerde = {
    serialize: (data) => (data === null ? null : serde.serialize(data)),
    deserialize: (bytes) => bytes && { value: serde.deserialize(bytes), packed: pack(bytes) },
    readWithId:
      readWithId &&
      ((bytes, source) =>
        bytes && {
          value: readWithId(bytes, source),
          packed: pack(withPrefix("value", bytes, source.headers)),
        }),
  };
  const node: Node = {
    parents: [],
    input: inputOf({ ...options, value, role: "table" }),
    store: { name, kind: "table" },
    create(task, emit) {
      const state = task.state(name);
      const push: Push = (record, id) => {
        if (record.value === null) {
          state.delete(requireKey(id, name));
        } else {
          state.set(requireKey(id, name), record.value.packed);
        }
        emit(withValue(record, record.value?.value ?? null), id);
      };
      return { inputs: [push] };
    },
  };
  const read: TableSource["read"] = (text, hasSchemaIds) =>
    hasSchemaIds && readWithId
      ? readWithId(unpackBytes(text), NO_HEADERS)
      : serde.deserialize(unpackBytes(text));
  return { node, name, read };
}

export function aggregatedTable(parent: Output, aggregation: Aggregation): TableSource {
  const { codec, kind, name } = aggregation;
  const node: Node = {
    parents: [parent],
    store: { name, kind },
    create(task, emit) {
      const state = task.state(name);
      const push: Push = (record, id) => {
        const key = requireKey(id, name);
        const result = fold(aggregation, state.get(key), record);
        state.set(key, codec.write(result));
        emit(withResult(record, result), id);
      };
      return { inputs: [push] };
    },
  };
  return { node, name, read: codec.read };
}

export function tableJoinNode(
  parent: Output,
  table: TableSource,
  joiner: (record: StreamRecord<Untyped, Untyped>, row: Untyped) => unknown,
): Node {
  return {
    parents: [parent],
    table: table.node,
    create(task, emit) {
      const state = task.state(table.name);
      const push: Push = (record, id) => {
        const stored = id === null ? undefined : state.get(id);
        const row = stored === undefined ? undefined : table.read(stored, task.hasSchemaIds);
        emit(withValue(record, joiner(record, row)), id);
      };
      return { inputs: [push] };
    },
  };
}
