// A topic with types: `client.topic("orders", { key: text(), value: json<Order>() })`.

import type {
  Consumer,
  ConsumerOptions,
  QueueConsumer,
  QueueConsumerOptions,
} from "@millrace/client-consumer";
import { optional, readArgument, readOptions, rule, textOf } from "@millrace/client-core";
import type {
  Producer,
  ProducerOptions,
  ProducerRecord,
  RecordMetadata,
  SendOptions,
  SentRecords,
} from "@millrace/client-producer";
import type { SchemaRegistry } from "@millrace/client-schemas";
import type { PendingWork } from "../pending-work.js";
import { topicPart } from "./registered-serde.js";
import { type RegistryOptions, registryOptions, SchemaIds, schemasOf } from "./schema-ids.js";
import { bytes, type Serde, type SerdeLike, serdeLike } from "./serde.js";
import {
  readTypedConsumerOptions,
  TypedConsumer,
  type TypedConsumerOptions,
} from "./typed-consumer.js";
import { TypedProducer } from "./typed-producer.js";
import { isQueue, TypedQueueConsumer, type TypedQueueOptions } from "./typed-queue.js";
import { serialize, type TopicSerdes, type TypedProducerRecord } from "./typed-record.js";

/** The client that creates a typed topic's producers and consumers. */
export interface TopicClient {
  readonly schemas: SchemaRegistry;
  producer(options?: ProducerOptions): Producer;
  consumer(options: QueueConsumerOptions): QueueConsumer;
  consumer(options: ConsumerOptions): Consumer;
}

/** How a topic's keys and values are written, read and checked. */
export interface TopicTypes<KeyIn, KeyOut, ValueIn, ValueOut> extends RegistryOptions {
  /** Default: a key is optional, is sent as a string or bytes, and is read as bytes. */
  readonly key?: SerdeLike<KeyIn, KeyOut> | undefined;
  readonly value: SerdeLike<ValueIn, ValueOut>;
}

const serialized = new WeakSet<object>();

/** Returns whether `Topic.record` made the record, whose value must not be serialized again. */
export const isSerialized = (record: object): record is ProducerRecord => serialized.has(record);

const typesRule = rule<object>(
  "the types of keys and values, such as { value: json() }",
  (types) => typeof types === "object" && types !== null,
);
const topicTypes = { key: optional(serdeLike), value: serdeLike, ...registryOptions };

/**
 * A topic whose records have types. Makes typed producers and consumers, and sends through a
 * producer of its own.
 */
export class Topic<KeyIn, KeyOut, ValueIn, ValueOut> {
  readonly name: string;
  readonly #client: TopicClient;
  readonly #serdes: TopicSerdes<KeyIn, KeyOut, ValueIn, ValueOut>;
  readonly #ids: SchemaIds;
  #producer: TypedProducer<KeyIn, ValueIn> | undefined;

  /** @internal */
  constructor(
    client: TopicClient,
    name: string,
    types: TopicTypes<KeyIn, KeyOut, ValueIn, ValueOut>,
    lookUps: PendingWork,
  ) {
    this.name = readArgument(name, "name", textOf("a topic's name"));
    this.#client = client;
    const {
      key,
      value,
      register = false,
      idIn,
    } = readOptions(typesRule(types, "types"), topicTypes) as TopicTypes<
      KeyIn,
      KeyOut,
      ValueIn,
      ValueOut
    >;
    const registry = client.schemas;
    const keys = topicPart(key ?? (anyKey as Serde<KeyIn, KeyOut>), { part: "key", register });
    const values = topicPart(value, { part: "value", register });
    const schemas = schemasOf([keys, values], { register, idIn });
    this.#serdes = { key: keys.serde, value: values.serde, registry };
    this.#ids = new SchemaIds({ topic: this.name, schemas, register, idIn, registry, lookUps });
  }

  /**
   * Looks up or registers the topic's schemas. `send` does that by itself; `record` needs it first.
   * @throws MillraceError `POLICY_VIOLATION` for an incompatible schema, `RESOURCE_NOT_FOUND` for
   *   one that is not registered
   */
  ready(): Promise<void> {
    return this.#ids.whenKnown(() => Promise.resolve());
  }

  /**
   * Sends through a producer with default options, made at the first call and closed with the
   * client.
   * @throws MillraceError `INVALID_RECORD` when the record does not fit, and what `Producer.send`
   *   throws
   */
  send(record: TypedProducerRecord<KeyIn, ValueIn>, options?: SendOptions): Promise<RecordMetadata>;
  send(
    records: readonly TypedProducerRecord<KeyIn, ValueIn>[],
    options?: SendOptions,
  ): Promise<SentRecords>;
  send(
    input: TypedProducerRecord<KeyIn, ValueIn> | readonly TypedProducerRecord<KeyIn, ValueIn>[],
    options?: SendOptions,
  ): Promise<RecordMetadata | SentRecords> {
    this.#producer ??= this.producer();
    return this.#producer.send(input, options);
  }

  /**
   * Makes a record for this topic and does not send it. A transaction does:
   * `tx.send(invoices.record({ value }))`.
   * @throws MillraceError `INVALID_RECORD` when it does not fit
   */
  record(record: TypedProducerRecord<KeyIn, ValueIn>): ProducerRecord {
    const made = this.#ids.stamp(serialize(this.name, this.#serdes, record));
    serialized.add(made);
    return made;
  }

  /** @throws MillraceError `INVALID_CONFIG_VALUE`, `CLOSED` */
  producer(options: ProducerOptions = {}): TypedProducer<KeyIn, ValueIn> {
    return new TypedProducer(this.name, this.#serdes, this.#client.producer(options), this.#ids);
  }

  /** Creates a worker of a queue. @throws MillraceError `INVALID_CONFIG_VALUE`, `CLOSED` */
  consumer(options: TypedQueueOptions): TypedQueueConsumer<KeyOut, ValueOut>;
  /** @throws MillraceError `INVALID_CONFIG_VALUE`, `CLOSED` */
  consumer(options?: TypedConsumerOptions): TypedConsumer<KeyOut, ValueOut>;
  consumer(
    options: TypedConsumerOptions = {},
  ): TypedConsumer<KeyOut, ValueOut> | TypedQueueConsumer<KeyOut, ValueOut> {
    const { onInvalid, partitions, rest } = readTypedConsumerOptions(options);
    const topic = this.name;
    const place =
      partitions === undefined
        ? { topics: [topic] }
        : { partitions: partitions.map((partition) => ({ topic, partition })) };
    const all = { ...rest, ...place };
    return isQueue(all)
      ? new TypedQueueConsumer(this.#serdes, this.#client.consumer(all), onInvalid)
      : new TypedConsumer(this.#serdes, this.#client.consumer(all), onInvalid);
  }
}

/** The default key, as that of an untyped record. `Client.topic` fixes the types to these. */
const anyKey: Serde<string | Uint8Array | null, Uint8Array | null> = {
  serialize: (key) => (key === null || typeof key === "string" ? key : bytes().serialize(key)),
  deserialize: (key) => key,
};
