// The building blocks of the operators without state.

import type { Node, Output, Push, StreamRecord } from "../topology/graph.js";

export const withValue = <Key, Value>(
  { key, timestamp, headers }: StreamRecord<Key, unknown>,
  value: Value,
): StreamRecord<Key, Value> => ({ key, value, timestamp, headers });

/** Creates a node that passes the records of all its parents through one function. */
export const statelessNode = (parents: readonly Output[], pushTo: (emit: Push) => Push): Node => ({
  parents,
  create: (_, emit) => ({ inputs: parents.map(() => pushTo(emit)) }),
});
