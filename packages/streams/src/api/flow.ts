// The untyped content of a stream: a node's output, and the serdes that describe its records.

import { isBytes } from "@millrace/client-core";
import type { RegistryOptions, SerdeLike } from "millrace";
import { resolveTopic, schemasOf } from "millrace/internal";
import { defaultKey, defaultValue, type Sink } from "../operators/topics.js";
import { unpackBytes } from "../state/packed.js";
import { type Graph, type Node, type Output, outputOf, type Untyped } from "../topology/graph.js";
import { type TopicSerde, topicSerde } from "../topology/topic-serde.js";
import { readTopic } from "./arguments.js";

/** The key of a typed topic without a `key` codec. */
const anyKey: TopicSerde = {
  ...defaultKey,
  serialize: (key) => (isBytes(key) ? key : defaultKey.serialize(key)),
};

export interface Flow {
  readonly graph: Graph;
  readonly output: Output;
  readonly key: TopicSerde;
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

interface SinkTypes extends RegistryOptions {
  readonly key?: Sink["key"];
  readonly value?: SerdeLike<Untyped, unknown> | undefined;
}

/** Declares a topic that the application writes, by its name or its definition. */
export function sinkOf(
  flow: Flow,
  target: string | { readonly name: string },
  options: SinkTypes,
): Sink {
  const { codecs, name: topic } = resolveTopic(target, options, ["value", "register", "idIn"]);
  const types = codecs ?? options;
  const { idIn, register } = types;
  const keySerde =
    codecs && (codecs.key ? topicSerde(codecs.key, "key", register) : options.key && anyKey);
  const keyOf: Sink["key"] = options.key ?? (keySerde && (({ key }) => key));
  const key = keySerde ?? (keyOf === undefined ? flow.key : defaultKey);
  const value = types.value
    ? topicSerde<Untyped, unknown>(types.value, "value", register)
    : defaultValue;
  const schemas = schemasOf([key, value], types);
  flow.graph.sinks.set(readTopic(topic), { key, value });
  return { topic, key: keyOf, keySerde, value, schemas, idIn, register };
}
