// A topic with types: `client.topic("orders", { key: text(), value: json<Order>() })`.

import type {
  Consumer,
  ConsumerOptions,
  QueueConsumer,
  QueueConsumerOptions,
} from "@millrace/client-consumer";
import {
  copyOptions,
  optional,
  type Rule,
  readArgument,
  readOptions,
  refusal,
  rule,
  textOf,
  warnerOf,
} from "@millrace/client-core";
import type {
  Producer,
  ProducerOptions,
  ProducerRecord,
  RecordMetadata,
  SendOptions,
  SentRecords,
} from "@millrace/client-producer";
import type { SchemaRegistry } from "@millrace/client-schemas";
import type { ClientRuntime } from "@millrace/runtime";
import type { PendingWork } from "../pending-work.js";
import { keyOrdersFor } from "./key-orders.js";
import { topicPart } from "./registered-serde.js";
import { type RegistryOptions, registryOptions, SchemaIds, schemasOf } from "./schema-ids.js";
import { bytes, type Serde, type SerdeLike, serdeLike } from "./serde.js";
import {
  readTypedConsumerOptions,
  TypedConsumer,
  type TypedConsumerOptions,
  watchedOnInvalid,
} from "./typed-consumer.js";
import { serializedKeys, type TypedParts } from "./typed-key.js";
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
  /** The options of the producer behind `send`, such as a short `deliveryTimeoutMs`. */
  readonly producer?: ProducerOptions | undefined;
}

/**
 * The key type of a topic as a table or a stream reads it: `Default`, if the topic has no `key`
 * codec.
 */
export type TopicKey<KeyIn, KeyOut, Key, Default> = unknown extends KeyOut
  ? Key
  : [string, Uint8Array] extends [KeyIn, KeyOut]
    ? Default
    : Key;

/** The part of a topic's definition that tables and streams take over. */
export type TopicCodecs = Omit<TopicTypes<never, unknown, never, unknown>, "producer">;

const serialized = new WeakSet<object>();

/** Returns whether `Topic.record` made the record, whose value must not be serialized again. */
export const isSerialized = (record: object): record is ProducerRecord => serialized.has(record);

const typesRule = rule<object>(
  "the types of keys and values, such as { value: json() }",
  (types) => typeof types === "object" && types !== null,
);
const topicTypes = {
  key: optional(serdeLike),
  value: serdeLike,
  producer: optional(copyOptions as Rule<ProducerOptions>),
  ...registryOptions,
};

// These overloads give a wrong call one error, as those before the class `Producer` do.
// biome-ignore lint/correctness/noUnusedVariables: it must repeat the type parameters of its class.
export interface Topic<KeyIn, KeyOut, ValueIn, ValueOut> {
  /** @hidden */
  send(
    input: TypedProducerRecord<KeyIn, ValueIn> | TypedProducerRecord<KeyIn, ValueIn>[],
    options?: SendOptions,
  ): Promise<RecordMetadata | SentRecords>;
  /** @hidden */
  send(
    input: TypedProducerRecord<KeyIn, ValueIn> | readonly TypedProducerRecord<KeyIn, ValueIn>[],
    options?: SendOptions,
  ): Promise<RecordMetadata | SentRecords>;
}

/**
 * A topic whose records have types. Makes typed producers and consumers, and sends through a
 * producer of its own. `client.table`, `client.consumer` and stream applications accept it in place
 * of a name.
 */
// biome-ignore lint/suspicious/noUnsafeDeclarationMerging: the interface only adds overloads.
export class Topic<KeyIn, KeyOut, ValueIn, ValueOut> {
  /** The topic's name. */
  readonly name: string;
  readonly #client: TopicClient;
  readonly #runtime: ClientRuntime;
  readonly #serdes: TopicSerdes<KeyIn, KeyOut, ValueIn, ValueOut>;
  readonly #ids: SchemaIds;
  readonly #codecs: TopicCodecs;
  readonly #producerOptions: ProducerOptions | undefined;
  #producer: TypedProducer<KeyIn, ValueIn> | undefined;

  /** @internal */
  constructor(
    client: TopicClient,
    name: string,
    types: TopicTypes<KeyIn, KeyOut, ValueIn, ValueOut>,
    lookUps: PendingWork,
    runtime: ClientRuntime,
  ) {
    this.name = readArgument(name, "name", textOf("a topic's name"));
    this.#client = client;
    this.#runtime = runtime;
    const {
      key,
      value,
      register = false,
      idIn,
      producer,
    } = readOptions(typesRule(types, "types"), topicTypes) as TopicTypes<
      KeyIn,
      KeyOut,
      ValueIn,
      ValueOut
    >;
    this.#codecs = { key, value, register, idIn } as TopicCodecs;
    this.#producerOptions = producer;
    const registry = client.schemas;
    const keys = topicPart(key ?? (anyKey as Serde<KeyIn, KeyOut>), {
      part: "key",
      register,
      warn: warnerOf(runtime.logger),
    });
    const values = topicPart(value, { part: "value", register });
    const schemas = schemasOf([keys, values], { register, idIn });
    this.#serdes = {
      key: keys.serde,
      value: values.serde,
      registry,
      keyOrders: keyOrdersFor(key, registry),
    };
    this.#ids = new SchemaIds({
      topic: this.name,
      schemas,
      register,
      idIn,
      registry,
      lookUps,
      runtime,
    });
  }

  /** @internal */
  static codecsOf<KeyIn, KeyOut, ValueIn, ValueOut>(
    topic: Topic<KeyIn, KeyOut, ValueIn, ValueOut>,
  ): TopicCodecs {
    return topic.#codecs;
  }

  /** @internal */
  static serdesOf<KeyIn, KeyOut, ValueIn, ValueOut>(
    topic: Topic<KeyIn, KeyOut, ValueIn, ValueOut>,
  ): TopicSerdes<KeyIn, KeyOut, ValueIn, ValueOut> {
    return topic.#serdes;
  }

  /** @internal */
  static partsOf<KeyIn, KeyOut, ValueIn, ValueOut>(
    topic: Topic<KeyIn, KeyOut, ValueIn, ValueOut>,
  ): TypedParts<KeyIn, KeyOut, ValueIn, ValueOut> {
    return { name: topic.name, serdes: topic.#serdes, ids: topic.#ids };
  }

  /** Creates a topic's consumer on a client. @internal */
  static consumerOn<KeyIn, Key, ValueIn, Value>(
    client: TopicClient,
    topic: Topic<KeyIn, Key, ValueIn, Value>,
    options: TypedConsumerOptions,
  ): TypedConsumer<Key, Value> | TypedQueueConsumer<Key, Value> {
    const { keys, onInvalid: given, partitions, rest } = readTypedConsumerOptions(options);
    const onInvalid = watchedOnInvalid(given, topic.#runtime);
    const { name } = topic;
    const place =
      partitions === undefined
        ? { topics: [name] }
        : { partitions: partitions.map((partition) => ({ topic: name, partition })) };
    const filter = "keys" in options && { keys: serializedKeys(Topic.partsOf(topic), keys) };
    const all = { ...rest, ...place, ...filter };
    const serdes = { ...topic.#serdes, registry: client.schemas };
    return isQueue(all)
      ? new TypedQueueConsumer(serdes, client.consumer(all), onInvalid)
      : new TypedConsumer(serdes, client.consumer(all), onInvalid);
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
   * Sends through a producer with the definition's `producer` options, made at the first call and
   * closed with the client.
   * @throws MillraceError `INVALID_RECORD` when the record does not fit, and what `Producer.send`
   *   throws
   */
  send(record: TypedProducerRecord<KeyIn, ValueIn>, options?: SendOptions): Promise<RecordMetadata>;
  /** Sends a list of records. If one of them does not fit, none is sent. */
  send(
    records: readonly TypedProducerRecord<KeyIn, ValueIn>[],
    options?: SendOptions,
  ): Promise<SentRecords>;
  send(
    input: TypedProducerRecord<KeyIn, ValueIn> | readonly TypedProducerRecord<KeyIn, ValueIn>[],
    options?: SendOptions,
  ): Promise<RecordMetadata | SentRecords> {
    this.#producer ??= this.producer(this.#producerOptions);
    return this.#producer.send(input, options);
  }

  /**
   * Makes a record for this topic and does not send it. A transaction does:
   * `tx.send(invoices.record({ value }))`.
   * @throws MillraceError `INVALID_RECORD` when it does not fit
   */
  record(record: TypedProducerRecord<KeyIn, ValueIn>): ProducerRecord {
    const made = Topic.recordToSend(this, record);
    serialized.add(made);
    return made;
  }

  /** @internal As `record`, for one that no user gets. It saves the entry that `isSerialized` needs. */
  static recordToSend<KeyIn, KeyOut, ValueIn, ValueOut>(
    topic: Topic<KeyIn, KeyOut, ValueIn, ValueOut>,
    record: TypedProducerRecord<KeyIn, ValueIn>,
  ): ProducerRecord {
    return topic.#ids.stamp(serialize(topic.name, topic.#serdes, record));
  }

  /**
   * Creates a producer for this topic, with options of its own.
   * @throws MillraceError `INVALID_CONFIG_VALUE`, `CLOSED`
   */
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
    return Topic.consumerOn(this.#client, this, options);
  }
}

/**
 * Returns the name of a topic that is given by name or by definition, and the definition's codecs.
 * @param options the caller's own options
 * @param owned the options that a definition replaces
 * @throws MillraceError `INVALID_CONFIG_VALUE` for such an option beside a definition
 */
export function resolveTopic(
  topic: string | { readonly name: string },
  options: object,
  owned: readonly string[] = ["key", "value", "register", "idIn"],
): { readonly name: string; readonly codecs: TopicCodecs | undefined } {
  if (!(topic instanceof Topic)) {
    return { name: topic as string, codecs: undefined };
  }
  const repeated = owned.find((name) => Object(options)[name] !== undefined);
  if (repeated !== undefined) {
    throw refusal(`${repeated}: the definition of ${topic.name} sets it; leave it out here`);
  }
  return { name: topic.name, codecs: Topic.codecsOf(topic) };
}

/** The default key, as that of an untyped record. `Client.topic` fixes the types to these. */
const anyKey: Serde<string | Uint8Array | null, Uint8Array | null> = {
  serialize: (key) => (key === null || typeof key === "string" ? key : bytes().serialize(key)),
  deserialize: (key) => key,
};
