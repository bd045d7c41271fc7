// The nodes that read and write topics.

import { isBytes, kindOf, textBytes } from "@millrace/client-core";
import type { TakenRecord } from "@millrace/client-producer";
import { idHeaderName, type SchemaStamp, withoutPrefix } from "@millrace/client-schemas";
import { keptBy, MillraceError, partitionForKey, reasonOf } from "@millrace/protocol";
import { type ConsumerRecord, json, nullable, text } from "millrace";
import { SchemaNeeded } from "millrace/internal";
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
import type { OutputSchemas, TopicSerde } from "../topology/topic-serde.js";
import { without } from "./stateless.js";

export const defaultKey: TopicSerde = nullable(text());
const nullableJson = nullable(json<unknown>());

/** Reads JSON. Writes bytes as they are, null as a tombstone, and other values as JSON. */
export const defaultValue: TopicSerde = {
  serialize: (value) => (isBytes(value) ? value : nullableJson.serialize(value)),
  deserialize: (bytes) => nullableJson.deserialize(bytes && withoutPrefix(bytes)),
};

/** The default for values that the application reads back itself. */
export const exactJson: TopicSerde = {
  encoding: "json",
  serialize: writeExactJson,
  deserialize: json().deserialize,
};

export interface InputOptions extends Omit<Input, "decode"> {
  readonly timestamp?: ((record: StreamRecord<Untyped, Untyped>) => number) | undefined;
}

export function inputOf({ timestamp: timeOf, ...input }: InputOptions): Input {
  const { key: keySerde, value: valueSerde, role } = input;
  const decode: Input["decode"] = (source, hasSchemaIds) => {
    let part = "key";
    try {
      const keyBytes = hasSchemaIds ? keyWithoutId(keySerde, source) : source.key;
      const id = keyBytes && pack(keyBytes);
      // A packed key that is text is the decoded key already.
      const isText = keySerde === defaultKey && id !== null && unpack(id) === id;
      const key = isText ? id : keySerde.deserialize(keyBytes);
      part = "value";
      const value =
        hasSchemaIds && valueSerde.readWithId
          ? valueSerde.readWithId(source.value, source)
          : valueSerde.deserialize(source.value);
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
      throw cause instanceof SchemaNeeded ? cause : undecodable(source, part, cause);
    }
  };
  return { ...input, computesTime: timeOf !== undefined, decode };
}

/** Equal Avro or Protobuf keys must address the same state, whatever their schema ids are. */
export function keyWithoutId(serde: TopicSerde, source: ConsumerRecord): Uint8Array | null {
  return serde.readWithId === undefined
    ? source.key
    : (serde.serialize(serde.readWithId(source.key, source)) as Uint8Array | null);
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

export interface Sink extends OutputSchemas {
  readonly value: TopicSerde;
  /** Replaces the record's key. */
  readonly key?: ((record: StreamRecord<Untyped, Untyped>) => unknown) | undefined;
  /** Writes the replaced key. Default: text. */
  readonly keySerde?: TopicSerde | undefined;
}

const KEY_ID_HEADER = idHeaderName("key");
const VALUE_ID_HEADER = idHeaderName("value");

export function writerOf(task: TaskContext, sink: Sink): Push {
  const { topic, key: keyOf, keySerde = defaultKey, value: serde } = sink;
  let stamps: readonly SchemaStamp[] | undefined;
  return (record, id) => {
    const key = keyOf === undefined ? id && unpack(id) : keySerde.serialize(keyOf(record));
    const value = serde.serialize(record.value);
    let headers = keptBy("stream", record.headers);
    // The input's schema ids describe only a key or bytes that pass unchanged.
    headers = keyOf === undefined ? headers : without(headers, KEY_ID_HEADER);
    headers = isBytes(record.value) ? headers : without(headers, VALUE_ID_HEADER);
    stamps ??= task.stampsOf(sink);
    const { timestamp } = record;
    sendStamped(task, { topic, partition: undefined, key, value, headers, timestamp }, stamps);
  };
}

/** Adds the schema ids to a record and sends it. Without them the step is repeated anyway. */
export function sendStamped(
  task: TaskContext,
  record: TakenRecord,
  stamps: readonly SchemaStamp[] | undefined,
): void {
  if (stamps !== undefined) {
    for (const stamp of stamps) {
      stamp.apply(record);
    }
    task.send(record);
  }
}

export const sinkNode = (parent: Output, sink: Sink): Node => ({
  parents: [parent],
  sinks: [sink],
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
        const { timestamp } = record;
        const headers = without(record.headers, KEY_ID_HEADER);
        const value = valueSerde.serialize(record.value);
        const partition = partitionForKey(key, partitions);
        task.send({ topic, partition, key, value, headers, timestamp });
      };
      return { inputs: [push] };
    },
  };
}
