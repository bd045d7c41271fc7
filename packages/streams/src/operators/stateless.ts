// The building blocks of the operators without state.

import { EXPIRY_HEADER } from "@millrace/protocol";
import type { RecordHeader } from "millrace";
import type { Node, Output, Push, StreamRecord } from "../topology/graph.js";

export const withValue = <Key, Value>(
  { key, timestamp, headers }: StreamRecord<Key, unknown>,
  value: Value,
): StreamRecord<Key, Value> => ({ key, value, timestamp, headers });

export const without = (headers: readonly RecordHeader[], name: string): readonly RecordHeader[] =>
  headers.some(({ key }) => key === name) ? headers.filter(({ key }) => key !== name) : headers;

/** As `withValue`, for the result of many records. It does not expire with the last of them. */
export const withResult = <Key, Value>(
  { key, timestamp, headers }: StreamRecord<Key, unknown>,
  value: Value,
): StreamRecord<Key, Value> => ({
  key,
  value,
  timestamp,
  headers: without(headers, EXPIRY_HEADER),
});

/** Creates a node that passes the records of all its parents through one function. */
export const statelessNode = (parents: readonly Output[], pushTo: (emit: Push) => Push): Node => ({
  parents,
  create: (_, emit) => ({ inputs: parents.map(() => pushTo(emit)) }),
});
