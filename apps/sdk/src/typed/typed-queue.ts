// A worker of a queue on one typed topic.

import type {
  ConsumerEvents,
  ConsumerHealth,
  IterationOptions,
  QueueConsumer,
  QueueConsumerOptions,
  QueueRecord,
  QueueRunOptions,
  RecordContext,
} from "@millrace/client-consumer";
import type { Duration } from "@millrace/client-core";
import type { CloseOptions } from "@millrace/client-producer";
import { type Decoding, type OnInvalid, readTyped } from "./typed-consumer.js";
import type { TypedRecord } from "./typed-record.js";

/**
 * The options of a queue's worker, for the one topic, and what becomes of records that do not fit.
 */
export interface TypedQueueOptions<Time = number>
  extends Omit<QueueConsumerOptions<Time>, "priority" | "topics"> {
  /** Default `"fail"`. */
  readonly onInvalid?: OnInvalid | undefined;
}

/** A typed record of a queue, which can be settled by hand. */
export interface TypedQueueRecord<Key, Value>
  extends TypedRecord<Key, Value>,
    Pick<QueueRecord, "accept" | "attempt" | "postpone" | "reject" | "release"> {}

/** Any `mode` chooses a queue, whose option check then refuses a misspelt one. */
export const isQueue = (options: object): options is QueueConsumerOptions<Duration> =>
  "mode" in options && options.mode !== undefined;

/** Takes a queue's records as the topic's types. It has every method of a `QueueConsumer`. */
export class TypedQueueConsumer<Key, Value>
  implements AsyncIterable<TypedQueueRecord<Key, Value>>, AsyncDisposable
{
  /** The underlying worker. */
  readonly untyped: QueueConsumer;
  readonly #how: Decoding<Key, Value>;

  /** @internal */
  constructor(serdes: Decoding<Key, Value>["serdes"], worker: QueueConsumer, onInvalid: OnInvalid) {
    this.untyped = worker;
    this.#how = { serdes, onInvalid };
  }

  [Symbol.asyncIterator](): AsyncGenerator<TypedQueueRecord<Key, Value>, void, undefined> {
    return this.records();
  }

  /** As `QueueConsumer.records`. @throws MillraceError `INVALID_RECORD` with `onInvalid: "fail"` */
  async *records(
    options: IterationOptions = {},
  ): AsyncGenerator<TypedQueueRecord<Key, Value>, void, undefined> {
    for await (const record of this.untyped.records(options)) {
      const typed = await this.#read(record);
      if (typed !== undefined) {
        yield typed;
      }
    }
  }

  /** As `QueueConsumer.run`. A record that does not fit fails, or is accepted, by `onInvalid`. */
  run(
    handler: (record: TypedQueueRecord<Key, Value>, context: RecordContext) => unknown,
    options?: QueueRunOptions<Duration>,
  ): Promise<void> {
    const work = async (record: QueueRecord, context: RecordContext): Promise<void> => {
      const typed = await this.#read(record);
      if (typed !== undefined) {
        await handler(typed, context);
      }
    };
    // `untyped` refuses a handler that is no function.
    return this.untyped.run(typeof handler === "function" ? work : handler, options);
  }

  /** As `QueueConsumer.ready`. */
  ready(): Promise<void> {
    return this.untyped.ready();
  }

  /** As `QueueConsumer.expiredCount`. */
  get expiredCount(): number {
    return this.untyped.expiredCount;
  }

  /** As `QueueConsumer.pause`. */
  pause(): void {
    this.untyped.pause();
  }

  /** As `QueueConsumer.resume`. */
  resume(): void {
    this.untyped.resume();
  }

  /** As `QueueConsumer.health`. */
  health(): ConsumerHealth {
    return this.untyped.health();
  }

  /** As `QueueConsumer.on`. */
  on<Name extends Exclude<keyof ConsumerEvents, "gap">>(
    name: Name,
    listener: (event: ConsumerEvents[Name]) => void,
  ): () => void {
    return this.untyped.on(name, listener);
  }

  /** As `QueueConsumer.close`. */
  close(options: CloseOptions<Duration> = {}): Promise<void> {
    return this.untyped.close(options);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #read(record: QueueRecord): Promise<TypedQueueRecord<Key, Value> | undefined> {
    const typed = await readTyped(record, this.#how);
    return (
      typed &&
      Object.assign(typed, {
        attempt: record.attempt,
        accept: record.accept.bind(record),
        release: record.release.bind(record),
        postpone: record.postpone.bind(record),
        reject: record.reject.bind(record),
      })
    );
  }
}
