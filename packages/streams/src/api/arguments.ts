// Validates the arguments of the operators when the application is built.

import {
  mismatch,
  optional,
  type Rule,
  readArgument,
  refusal,
  synchronous,
} from "@millrace/client-core";
import type { Serde, SerdeLike } from "millrace";
import { serdeLike, toSerde } from "millrace/internal";
import { simpleName, topicName } from "../streams-options.js";
import type { Untyped } from "../topology/graph.js";
import { topicSerde } from "../topology/topic-serde.js";

const SYNCHRONOUS = "operators must be synchronous; do asynchronous work in consumer.run()";

/** Operators run inside a transaction's step, which cannot wait. */
export const syncFunction: Rule<(...parameters: Untyped[]) => Untyped> = (value, name) => {
  if (typeof value !== "function") {
    throw refusal(mismatch(name, "a function", value));
  }
  if (value.constructor.name.startsWith("Async")) {
    throw refusal(`${name}: ${SYNCHRONOUS}`);
  }
  return value as () => unknown;
};

/**
 * Returns a function's result. A function that is not declared `async` can return a promise too.
 * @throws TypeError for a promise
 */
export function notPromised<T>(result: T, operator: string): T {
  return synchronous<T>(result, `${operator}: ${SYNCHRONOUS}`);
}

/** The serde of a state or a `keyBy` topic. Those have no subjects, so a schema could not evolve. */
export const serdeOption = optional((value, name): Serde<Untyped, Untyped> => {
  const like: SerdeLike<Untyped, Untyped> = serdeLike(value, name);
  if (topicSerde(like, "value").schema !== undefined) {
    throw refusal(
      `${name}: avro() and protobuf() are for input and output topics; use cbor() here`,
    );
  }
  return toSerde(like);
});

/** The type of an input's or an output's keys or values. */
export const typeOption = optional(serdeLike);

export const readName = (name: string): string => readArgument(name, "name", simpleName);
export const readTopic = (topic: string): string => readArgument(topic, "topic", topicName);

/** @param functions the function arguments of an operator, by name */
export function checkFunctions(functions: Readonly<Record<string, unknown>>): void {
  for (const [name, value] of Object.entries(functions)) {
    readArgument(value, name, syncFunction);
  }
}
