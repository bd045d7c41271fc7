// The untyped content of a stream: a node's output, and the serdes that describe its records.

import type { Serde } from "millrace";
import { defaultKey, defaultValue, type Sink } from "../operators/topics.js";
import { unpackBytes } from "../state/packed.js";
import { type Graph, type Node, type Output, outputOf, type Untyped } from "../topology/graph.js";
import { readTopic } from "./arguments.js";

export interface Flow {
  readonly graph: Graph;
  readonly output: Output;
  readonly key: Serde<Untyped, unknown>;
}

/** Adds a node, and returns the flow of its records, whose keys are unchanged. */
export const extend = (flow: Flow, node: Node): Flow => extendTo(flow, outputOf(node));

export function extendTo(flow: Flow, output: Output): Flow {
  flow.graph.add(output.node);
  return { ...flow, output };
}

export const keyReaderOf =
  ({ key }: Flow) =>
  (id: string): unknown =>
    key.deserialize(unpackBytes(id));

/** Declares a topic that the application writes. */
export function sinkOf(
  flow: Flow,
  topic: string,
  {
    key,
    value = defaultValue,
  }: { readonly key?: Sink["key"]; readonly value?: Sink["value"] | undefined } = {},
): Sink {
  flow.graph.sinks.set(readTopic(topic), { key: key === undefined ? flow.key : defaultKey, value });
  return { topic, key, value };
}
