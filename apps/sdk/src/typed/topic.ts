// A topic with types: `client.topic("orders", { key: text(), value: json<Order>() })`.

import type { Consumer, ConsumerOptions } from "@millrace/client-consumer";
import { optional, readArgument, readOptions, rule, textOf } from "@millrace/client-core";
import type {
  Producer,
  ProducerOptions,
  ProducerRecord,
  RecordMetadata,
  SendOptions,
  SentRecords,
} from "@millrace/client-producer";
import { bytes, nullable, type Serde, type SerdeLike, serdeLike, toSerde } from "./serde.js";
import {
  readTypedConsumerOptions,
  TypedConsumer,
  type TypedConsumerOptions,
} from "./typed-consumer.js";
import { TypedProducer } from "./typed-producer.js";
import { serialize, type TopicSerdes, type TypedProducerRecord } from "./typed-record.js";

/** The client that creates a typed topic's producers and consumers. */
export interface TopicClient {
  producer(options?: ProducerOptions): Producer;
  consumer(options: ConsumerOptions): Consumer;
}

/** How a topic's keys and values are written, read and checked. */
export interface TopicTypes<KeyIn, KeyOut, ValueIn, ValueOut> {
  /** Default: `nullable(bytes())`. */
  readonly key?: SerdeLike<KeyIn, KeyOut> | undefined;
  readonly value: SerdeLike<ValueIn, ValueOut>;
}

const typesRule = rule<object>(
  "the types of keys and values, such as { value: json() }",
  (types) => typeof types === "object" && types !== null,
);
const topicTypes = { key: optional(serdeLike), value: serdeLike };

/** A topic whose records have types. Makes typed producers and consumers, and sends through a producer of its own. */
export class Topic<KeyIn, KeyOut, ValueIn, ValueOut> {
  readonly name: string;
  readonly #client: TopicClient;
  readonly #serdes: TopicSerdes<KeyIn, KeyOut, ValueIn, ValueOut>;
  #producer: TypedProducer<KeyIn, ValueIn> | undefined;

  /** @internal */
  constructor(
    client: TopicClient,
    name: string,
    types: TopicTypes<KeyIn, KeyOut, ValueIn, ValueOut>,
  ) {
    this.name = readArgument(name, "name", textOf("a topic's name"));
    this.#client = client;
    const { key, value } = readOptions(typesRule(types, "types"), topicTypes) as TopicTypes<
      KeyIn,
      KeyOut,
      ValueIn,
      ValueOut
    >;
    const keys = key === undefined ? anyKey<KeyIn, KeyOut>() : toSerde(key);
    this.#serdes = { key: keys, value: toSerde(value) };
  }

  /**
   * Sends through a producer with default options, made at the first call and closed with the client.
   * @throws MillraceError `INVALID_RECORD` when the record does not fit, and what `Producer.send` throws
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
   * Makes a record for this topic and does not send it. A transaction does: `tx.send(invoices.record({ value }))`.
   * @throws MillraceError `INVALID_RECORD` when it does not fit
   */
  record(record: TypedProducerRecord<KeyIn, ValueIn>): ProducerRecord {
    return serialize(this.name, this.#serdes, record);
  }

  /** @throws MillraceError `INVALID_CONFIG_VALUE`, `CLOSED` */
  producer(options: ProducerOptions = {}): TypedProducer<KeyIn, ValueIn> {
    return new TypedProducer(this.name, this.#serdes, this.#client.producer(options));
  }

  /** @throws MillraceError `INVALID_CONFIG_VALUE`, `CLOSED` */
  consumer(options: TypedConsumerOptions = {}): TypedConsumer<KeyOut, ValueOut> {
    const { onInvalid, partitions, rest } = readTypedConsumerOptions(options);
    const topic = this.name;
    const place =
      partitions === undefined
        ? { topics: [topic] }
        : { partitions: partitions.map((partition) => ({ topic, partition })) };
    const consumer = this.#client.consumer({ ...rest, ...place });
    return new TypedConsumer(this.#serdes, consumer, onInvalid);
  }
}

/** The default key type: bytes, or null. `Client.topic` fixes the types to these. */
const anyKey = <In, Out>(): Serde<In, Out> => nullable(bytes()) as unknown as Serde<In, Out>;
