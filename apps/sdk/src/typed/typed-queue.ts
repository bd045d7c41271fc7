// A worker of a queue on one typed topic.

import type {
  ConsumerEvents,
  ConsumerHealth,
  IterationOptions,
  QueueConsumer,
  QueueConsumerOptions,
  QueueRecord,
  QueueRunOptions,
  ReaderCloseOptions,
  RecordContext,
} from "@millrace/client-consumer";
import { type Decoding, type OnInvalid, readTyped } from "./typed-consumer.js";
import type { TypedRecord } from "./typed-record.js";

/**
 * The options of a queue's worker, for the one topic, and what becomes of records that do not fit.
 */
export interface TypedQueueOptions extends Omit<QueueConsumerOptions, "priority" | "topics"> {
  /** Default `"fail"`. */
  readonly onInvalid?: OnInvalid | undefined;
}

/** A typed record of a queue, which can be settled by hand. */
export interface TypedQueueRecord<Key, Value>
  extends TypedRecord<Key, Value>,
    Pick<QueueRecord, "accept" | "attempt" | "postpone" | "progress" | "reject" | "release"> {}

/** Any `mode` chooses a queue, whose option check then refuses a misspelt one. */
export const isQueue = (options: object): options is QueueConsumerOptions =>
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

  /** Iterates over the decoded records, one at a time. @throws MillraceError `INVALID_RECORD` with `onInvalid: "fail"` */
  async *records(
    options: IterationOptions = {},
  ): AsyncGenerator<TypedQueueRecord<Key, Value>, void, undefined> {
    for await (const record of this.untyped.records(options)) {
      const typed = await readQueueRecord(record, this.#how);
      if (typed !== undefined) {
        yield typed;
      }
    }
  }

  /** @internal It tells a program without types why there is no such method. */
  runBatches(): Promise<never> {
    return (this.untyped as unknown as TypedQueueConsumer<Key, Value>).runBatches();
  }

  /** Calls `handler` for each decoded record, like `QueueConsumer.run`. A record that does not fit fails, or is accepted, by `onInvalid`. */
  run(
    handler: (record: TypedQueueRecord<Key, Value>, context: RecordContext) => unknown,
    options?: QueueRunOptions,
  ): Promise<void> {
    const work = async (record: QueueRecord, context: RecordContext): Promise<void> => {
      const typed = await readQueueRecord(record, this.#how);
      if (typed !== undefined) {
        await handler(typed, context);
      }
    };
    // `untyped` refuses a handler that is no function.
    return this.untyped.run(typeof handler === "function" ? work : handler, options);
  }

  /** Resolves when the worker has joined, and the queue's start is stored. */
  ready(): Promise<void> {
    return this.untyped.ready();
  }

  /** The number of records that this consumer found expired. */
  get expiredCount(): number {
    return this.untyped.expiredCount;
  }

  /** Takes no more records until `resume`. Running handlers finish. */
  pause(): void {
    this.untyped.pause();
  }

  /** Takes records again. */
  resume(): void {
    this.untyped.resume();
  }

  /** Reports whether each partition is fetching or stalled, and why. */
  health(): ConsumerHealth {
    return this.untyped.health();
  }

  /** Subscribes to an event, such as `failed`. Returns the unsubscribe function. */
  on<Name extends Exclude<keyof ConsumerEvents, "gap">>(
    name: Name,
    listener: (event: ConsumerEvents[Name]) => void,
  ): () => void {
    return this.untyped.on(name, listener);
  }

  /** Waits for running handlers and stores their outcomes, up to `timeoutMs`. */
  close(options: ReaderCloseOptions = {}): Promise<void> {
    return this.untyped.close(options);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** Decodes a queue's record. Resolves to undefined for one that `onInvalid` skips. */
export async function readQueueRecord<Key, Value>(
  record: QueueRecord,
  how: Decoding<Key, Value>,
): Promise<TypedQueueRecord<Key, Value> | undefined> {
  const typed = await readTyped(record, how);
  return (
    typed &&
    Object.assign(typed, {
      attempt: record.attempt,
      accept: record.accept.bind(record),
      progress: record.progress.bind(record),
      release: record.release.bind(record),
      postpone: record.postpone.bind(record),
      reject: record.reject.bind(record),
    })
  );
}
