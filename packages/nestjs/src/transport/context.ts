import { BaseRpcContext } from "@nestjs/microservices";
import type { ConsumerRecord, KeyedRecordTransaction, RecordContext } from "millrace";

/** A record in the form of NestJS' Kafka transport: text, or an object for JSON. */
export interface ParsedMessage {
  readonly topic: string;
  readonly partition: number;
  readonly offset: string;
  readonly timestamp: string;
  readonly key: unknown;
  readonly value: unknown;
  readonly headers: Readonly<Record<string, unknown>>;
}

/** The value of a handler's `@Ctx()` parameter, with the methods of a `KafkaContext`. */
export class MillraceContext extends BaseRpcContext<[ConsumerRecord, ParsedMessage?]> {
  readonly #attempt: RecordContext;

  /** @param attempt the second argument of a handler of `run`, which a test may leave out */
  constructor(args: [ConsumerRecord, ParsedMessage?], attempt?: RecordContext) {
    super(args);
    this.#attempt = attempt ?? { attempt: 1, signal: new AbortController().signal };
  }

  /** Returns the signal that aborts when the handler should stop. The record is then delivered again. */
  getSignal(): RecordContext["signal"] {
    return this.#attempt.signal;
  }

  /** Returns the number of this attempt, from 1. */
  getAttempt(): number {
    return this.#attempt.attempt;
  }

  /** Returns the record's transaction. Its `send` needs `run: { transactional: true }`. */
  getTransaction(): KeyedRecordTransaction {
    return this.#attempt as KeyedRecordTransaction;
  }

  /** Returns the record, with its key, headers and offset. */
  getRecord(): ConsumerRecord {
    return this.args[0];
  }

  getMessage(): ParsedMessage {
    return this.args[1] as ParsedMessage;
  }

  getTopic(): string {
    return this.getRecord().topic;
  }

  getPartition(): number {
    return this.getRecord().partition;
  }

  /** Returns the headers as text, which includes those of a client's dispatch hook. */
  getMetadata(): Record<string, string> | undefined {
    const record = this.getRecord();
    const entries = record.headers.flatMap(({ key }) => {
      const text = record.header(key);
      return text === null ? [] : [[key, text]];
    });
    return entries.length === 0 ? undefined : Object.fromEntries(entries);
  }

  /** Returns a function without effect, because the consumer sends heartbeats while handlers run. */
  getHeartbeat(): () => Promise<void> {
    return () => Promise.resolve();
  }

  /** @throws Error always */
  getConsumer(): never {
    throw new Error("the Millrace transport has no kafkajs consumer: it commits handled records");
  }

  /** @throws Error always */
  getProducer(): never {
    throw new Error("the Millrace transport has no kafkajs producer: inject a MillraceClientProxy");
  }
}
