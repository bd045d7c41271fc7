// Converts between the values of a key's calls and stored records, with or without types.

import type { ConsumerRecord } from "@millrace/client-consumer";
import { keyRule } from "@millrace/client-consumer";
import { readArgument, textOf } from "@millrace/client-core";
import type { ProducerRecord } from "@millrace/client-producer";
import type { AbortSignalLike } from "@millrace/runtime";
import type { OnInvalid } from "../typed/typed-consumer.js";

export interface KeyCodec<Record> {
  readonly topic: string;
  readonly key: Uint8Array;
  /** Returns the record with its topic, its key and its serialized value. */
  encode(record: ProducerRecord): ProducerRecord;
  /** Absent without types. It resolves to undefined for a record that `onInvalid` has dealt with. */
  readonly decode?: (record: ConsumerRecord, onInvalid: OnInvalid) => Promise<Record | undefined>;
  readonly ids: {
    readonly areKnown: boolean;
    stamp(record: ProducerRecord): ProducerRecord;
    whenKnown<T>(work: () => Promise<T>, signal?: AbortSignalLike): Promise<T>;
  };
}

const topicRule = textOf("a topic's name");
const noSchemas: KeyCodec<unknown>["ids"] = {
  areKnown: true,
  stamp: (record) => record,
  whenKnown: (work) => work(),
};

export function plainCodec(name: unknown, given: unknown): KeyCodec<ConsumerRecord> {
  const topic = readArgument(name, "topic", topicRule);
  const key = readArgument(given, "key", keyRule);
  return {
    topic,
    key,
    ids: noSchemas,
    encode: (record) => Object.assign({}, record, { topic, key }),
  };
}
