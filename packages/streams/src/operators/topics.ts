// The nodes that read and write topics.

import { isBytes, kindOf, textBytes } from "@millrace/client-core";
import { MillraceError, partitionForKey, reasonOf } from "@millrace/protocol";
import { type ConsumerRecord, json, nullable, type Serde, text } from "millrace";
import { writeExactJson } from "../state/codec.js";
import { pack, unpack } from "../state/packed.js";
import type {
  Input,
  Node,
  Output,
  Push,
  StreamRecord,
  TaskContext,
  Untyped,
} from "../topology/graph.js";

type AnySerde = Serde<Untyped, unknown>;

export const defaultKey: AnySerde = nullable(text());
const nullableJson = nullable(json<unknown>());

/** Reads JSON. Writes bytes as they are, null as a tombstone, and other values as JSON. */
export const defaultValue: AnySerde = {
  serialize: (value) => (isBytes(value) ? value : nullableJson.serialize(value)),
  deserialize: nullableJson.deserialize,
};

/** The default for values that the application reads back itself. */
export const exactJson: AnySerde = { serialize: writeExactJson, deserialize: json().deserialize };

export interface InputOptions extends Omit<Input, "decode"> {
  readonly timestamp?: ((record: StreamRecord<Untyped, Untyped>) => number) | undefined;
}

export function inputOf({ timestamp: timeOf, ...input }: InputOptions): Input {
  const { key: keySerde, value: valueSerde, role } = input;
  const decode: Input["decode"] = (source) => {
    let part = "key";
    try {
      const keyBytes = source.key;
      const id = keyBytes && pack(keyBytes);
      // A packed key that is text is the decoded key already.
      const isText = keySerde === defaultKey && id !== null && unpack(id) === id;
      const key = isText ? id : keySerde.deserialize(keyBytes);
      part = "value";
      const value = valueSerde.deserialize(source.value);
      part = "timestamp";
      const record = { key, value, timestamp: source.timestamp, headers: source.headers };
      if (timeOf !== undefined) {
        record.timestamp = timeOf(record);
      }
      if (role !== "table" || record.timestamp !== -1) {
        assertTime(record.timestamp, "the event time");
      }
      return { record, id };
    } catch (cause) {
      throw undecodable(source, part, cause);
    }
  };
  return { ...input, decode };
}

export function undecodable(source: ConsumerRecord, part: string, cause: unknown): MillraceError {
  const { topic, partition, offset } = source;
  return new MillraceError(
    "INVALID_RECORD",
    `${topic}-${partition}@${offset}: cannot decode the ${part}: ${reasonOf(cause)}`,
    { cause, fatal: false, details: { topic, partition, offset } },
  );
}

/** @throws RangeError unless the value is a whole number of milliseconds, at least 0 */
export function assertTime(value: number, subject: string): void {
  if (!Number.isSafeInteger(value) || value < 0) {
    const got = typeof value === "number" ? value : kindOf(value);
    throw new RangeError(`${subject} must be whole milliseconds, at least 0, but is ${got}`);
  }
}

/** @throws MillraceError `INVALID_RECORD` for a record without a key */
export function requireKey(id: string | null, store: string): string {
  if (id === null) {
    const message = `the store "${store}" needs records with a key; set one with keyBy(), or filter() these records out`;
    throw new MillraceError("INVALID_RECORD", message, { fatal: false, details: { store } });
  }
  return id;
}

export const sourceNode = (input: Input): Node => ({
  parents: [],
  input,
  create: (_, emit) => ({ inputs: [emit] }),
});

export interface Sink {
  readonly topic: string;
  readonly value: AnySerde;
  /** Replaces the record's key. */
  readonly key?: ((record: StreamRecord<Untyped, Untyped>) => string | null) | undefined;
}

export function writerOf(task: TaskContext, { topic, key: keyOf, value: serde }: Sink): Push {
  return (record, id) => {
    const { headers, timestamp } = record;
    const key = keyOf === undefined ? id && unpack(id) : defaultKey.serialize(keyOf(record));
    const value = serde.serialize(record.value);
    task.send({ topic, partition: undefined, key, value, headers, timestamp });
  };
}

export const sinkNode = (parent: Output, sink: Sink): Node => ({
  parents: [parent],
  create: (task) => ({ inputs: [writerOf(task, sink)] }),
});

export function keyByNode(
  parent: Output,
  { topic, key: keySerde, value: valueSerde }: Input,
  keyOf: (record: StreamRecord<Untyped, Untyped>) => unknown,
): Node {
  return {
    parents: [parent],
    repartitionsTo: topic,
    create(task) {
      const partitions = task.partitionsOf(topic);
      const push: Push = (record) => {
        const content = keySerde.serialize(keyOf(record));
        if (content === null) {
          throw new TypeError(`keyBy: a key for ${topic} is null; filter() these records out`);
        }
        const key = typeof content === "string" ? textBytes(content) : content;
        const { headers, timestamp } = record;
        const value = valueSerde.serialize(record.value);
        const partition = partitionForKey(key, partitions);
        task.send({ topic, partition, key, value, headers, timestamp });
      };
      return { inputs: [push] };
    },
  };
}
