// `count`, `reduce` and `aggregate`, for both tables and windows.

import { optional, readOptions } from "@millrace/client-core";
import type { SerdeLike } from "millrace";
import type { Aggregation } from "../operators/tables.js";
import { codecOf, numberCodec } from "../state/codec.js";
import type { Untyped } from "../topology/graph.js";
import { checkFunctions, readName, serdeOption, syncFunction } from "./arguments.js";

/** Options of an operator with state. */
export interface StateOptions<State> {
  /** The serde of the state. Default: JSON, which refuses a `Date`, a `Set` and other classes. */
  readonly state?: SerdeLike<State> | undefined;
}

/** Options of `aggregate` over sessions. */
export interface SessionOptions<Result> extends StateOptions<Result> {
  /** Combines the results of two sessions that a record connects. */
  readonly merge: (earlier: Result, later: Result) => Result;
}

export const counting = (name: string): Aggregation => ({
  name: readName(name),
  kind: "count",
  codec: numberCodec,
  first: () => 1,
  add: (count) => count + 1,
  merge: (earlier, later) => earlier + later,
});

export function reducing(
  name: string,
  reducer: (result: Untyped, value: Untyped) => unknown,
  options: StateOptions<Untyped>,
): Aggregation {
  checkFunctions({ reducer });
  return {
    name: readName(name),
    kind: "reduce",
    codec: codecOf(readOptions(options, { state: serdeOption }).state),
    first: ({ value }) => value,
    add: (result, { value }) => reducer(result, value),
    merge: reducer,
  };
}

export function aggregating(
  name: string,
  { initial, add }: { readonly initial: () => unknown; readonly add: Aggregation["add"] },
  options: StateOptions<Untyped>,
): Aggregation {
  checkFunctions({ initial, add });
  const { merge, state } = readOptions(options, {
    state: serdeOption,
    merge: optional(syncFunction),
  });
  return {
    name: readName(name),
    kind: "aggregate",
    codec: codecOf(state),
    first: (record) => add(initial(), record),
    add,
    merge,
  };
}
