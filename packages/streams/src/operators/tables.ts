// The tables that are aggregated from a stream, and the join of a stream with any table.

import type { Codec } from "../state/codec.js";
import type { OperatorState } from "../state/operator-state.js";
import type { Node, Output, Push, StreamRecord, Untyped } from "../topology/graph.js";
import { withResult, withValue } from "./stateless.js";
import { requireKey } from "./topics.js";

/** A table's node, and the way to read its entries. */
export interface TableSource {
  readonly node: Node;
  readonly name: string;
  /** Returns a key's row, or undefined. @throws MillraceError `INVALID_RECORD`; SchemaNeeded */
  read(state: OperatorState, id: string, hasSchemaIds: boolean): unknown;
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

export function aggregatedTable(parent: Output, aggregation: Aggregation): TableSource {
  const { codec, kind, name } = aggregation;
  const node: Node = {
    parents: [parent],
    store: { name, kind },
    create(task, emit) {
      const state = task.state(name);
      const push: Push = (record, id) => {
        const key = requireKey(id, name);
        const stored = state.get(key);
        task.checkKey();
        const result = fold(aggregation, stored, record);
        state.set(key, codec.write(result));
        emit(withResult(record, result), id);
      };
      return { inputs: [push] };
    },
  };
  return {
    node,
    name,
    read(state, id) {
      const stored = state.get(id);
      return stored === undefined ? undefined : codec.read(stored);
    },
  };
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
        const row = id === null ? undefined : table.read(state, id, task.hasSchemaIds);
        if (id !== null) {
          task.checkKey();
        }
        emit(withValue(record, joiner(record, row)), id);
      };
      return { inputs: [push] };
    },
  };
}
