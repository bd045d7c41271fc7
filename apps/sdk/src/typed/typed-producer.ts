// A producer of one typed topic: checks and encodes, and hands on to a producer.

import type {
  CloseOptions,
  Producer,
  ProducerMetrics,
  RecordMetadata,
  SendOptions,
  SentRecords,
} from "@millrace/client-producer";
import type { SchemaIds } from "./schema-ids.js";
import { serialize, type TopicSerdes, type TypedProducerRecord } from "./typed-record.js";

/** Sends what fits the topic's types. */
export class TypedProducer<Key, Value> implements AsyncDisposable {
  /** The producer it stands on. */
  readonly untyped: Producer;
  readonly #topic: string;
  readonly #serdes: TopicSerdes<Key, unknown, Value, unknown>;
  readonly #ids: SchemaIds;

  /** @internal */
  constructor(
    topic: string,
    serdes: TopicSerdes<Key, unknown, Value, unknown>,
    producer: Producer,
    ids: SchemaIds,
  ) {
    this.#topic = topic;
    this.#serdes = serdes;
    this.untyped = producer;
    this.#ids = ids;
  }

  /**
   * Validates and encodes one record or a list, and resolves when the brokers have stored it. If
   * any record of a list does not fit the topic's schema, the call rejects, and none of the list is
   * sent.
   * @throws MillraceError `INVALID_RECORD` with `details.issues`, and the errors of `Producer.send`
   */
  send(record: TypedProducerRecord<Key, Value>, options?: SendOptions): Promise<RecordMetadata>;
  send(
    records: readonly TypedProducerRecord<Key, Value>[],
    options?: SendOptions,
  ): Promise<SentRecords>;
  /** @hidden With a fourth overload, TypeScript reports only the error of the last one. */
  send(records: TypedProducerRecord<Key, Value>[], options?: SendOptions): Promise<SentRecords>;
  send(
    input: TypedProducerRecord<Key, Value> | readonly TypedProducerRecord<Key, Value>[],
    options?: SendOptions,
  ): Promise<RecordMetadata | SentRecords>;
  async send(
    input: TypedProducerRecord<Key, Value> | readonly TypedProducerRecord<Key, Value>[],
    options?: SendOptions,
  ): Promise<RecordMetadata | SentRecords> {
    // Records are encoded at once, so a later change of a value does not reach them.
    const ids = this.#ids;
    if (isList(input)) {
      const records = input.map((record) => serialize(this.#topic, this.#serdes, record));
      const sendAll = () =>
        this.untyped.send(
          records.map((each) => ids.stamp(each)),
          options,
        );
      return ids.whenKnown(sendAll, options?.signal);
    }
    const record = serialize(this.#topic, this.#serdes, input);
    return ids.whenKnown(() => this.untyped.send(ids.stamp(record), options), options?.signal);
  }

  /**
   * Sends buffered records immediately, and resolves when all earlier `send` calls have settled.
   */
  async flush(): Promise<void> {
    if (!this.#ids.areKnown) {
      await this.#ids.lookUps.ended();
    }
    return this.untyped.flush();
  }

  /** Returns the producer's counters and gauges. */
  metrics(): ProducerMetrics {
    return this.untyped.metrics();
  }

  /**
   * Refuses new records, and sends the buffered ones. Records that are not stored after `timeoutMs`
   * (default 30,000) fail with `CLOSED`. Calling it again is harmless.
   */
  async close(options: CloseOptions = {}): Promise<void> {
    const { areKnown, lookUps } = this.#ids;
    return this.untyped.close(areKnown ? options : await lookUps.beforeClose(options));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

function isList<T>(input: T | readonly T[]): input is readonly T[] {
  return Array.isArray(input);
}
