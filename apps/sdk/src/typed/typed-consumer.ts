// A consumer of one typed topic: decodes, checks, and does what its user wants with records that do
// not fit.

import type {
  Consumer,
  ConsumerIterationOptions,
  ConsumerOptions,
  ConsumerRecord,
  KeyedRecordTransaction,
  ListHandler,
  PollOptions,
  RecordContext,
  RunBatchesOptions,
  RunOptions,
  TransactionalRunOptions,
} from "@millrace/client-consumer";
import { ConsumerControls } from "@millrace/client-consumer";
import {
  copyOptions,
  integerFrom,
  listOf,
  optional,
  refusal,
  rule,
  watchCallback,
  withDefault,
} from "@millrace/client-core";
import type { ClientRuntime } from "@millrace/runtime";
import { SchemaNeeded } from "./registered-serde.js";
import type { Issue } from "./standard-schema.js";
import { type TypedBatch, typedBatch } from "./typed-batch.js";
import { deserialize, issuesOf, type TopicSerdes, type TypedRecord } from "./typed-record.js";

/**
 * For a record whose key or value does not fit. `"fail"`: the loop ends with `INVALID_RECORD`, and
 * the record is not processed. `"skip"`: the next one. A function is called and awaited, and then
 * the record is skipped, unless it throws: the place for a dead-letter topic.
 */
export type OnInvalid =
  "fail" | "skip" | ((record: ConsumerRecord, issues: readonly Issue[]) => unknown);

/** As a consumer's, for the one topic, and what becomes of records that do not fit. */
export interface TypedConsumerOptions
  extends Omit<ConsumerOptions, "keys" | "topics" | "partitions"> {
  /** Reads only the records with this key, or with one of a list. The topic's `key` codec checks them. */
  // biome-ignore lint/suspicious/noExplicitAny: with `unknown`, these options would not fit a plain consumer.
  readonly keys?: any;
  /** Default: all partitions, also those added later. */
  readonly partitions?: readonly number[] | undefined;
  /** Default `"fail"`. */
  readonly onInvalid?: OnInvalid | undefined;
}

export const onInvalidOption = withDefault(
  rule<OnInvalid>(
    '"fail", "skip" or a function',
    (value) => value === "fail" || value === "skip" || typeof value === "function",
  ),
  "fail",
);

/** Returns the option with a warning for a function that does not end. */
export function watchedOnInvalid(onInvalid: OnInvalid, runtime: ClientRuntime): OnInvalid {
  const callback = { name: "onInvalid", consequence: "the records behind the invalid one wait" };
  return typeof onInvalid === "function"
    ? (record, issues) => watchCallback(onInvalid(record, issues), runtime, callback)
    : onInvalid;
}

const partitionsOption = optional(listOf(integerFrom(0, 0x7fffffff)));

/** Takes apart what is for the typed consumer, and the rest, which `Consumer` checks. @internal */
export function readTypedConsumerOptions(options: TypedConsumerOptions): {
  readonly onInvalid: OnInvalid;
  readonly partitions: readonly number[] | undefined;
  readonly keys: unknown;
  readonly rest: ConsumerOptions;
} {
  const given: TypedConsumerOptions & Pick<ConsumerOptions, "topics"> = copyOptions(options);
  const { keys, onInvalid, partitions, ...rest } = given;
  if (rest.topics !== undefined) {
    throw refusal("topics: unknown option; a typed topic's consumer reads that topic");
  }
  return {
    onInvalid: onInvalidOption(onInvalid, "onInvalid"),
    partitions: partitionsOption(partitions, "partitions"),
    keys,
    rest,
  };
}

export interface Decoding<Key, Value> {
  readonly serdes: TopicSerdes<never, Key, never, Value>;
  readonly onInvalid: OnInvalid;
}

/** Reads records as the topic's types. It has every method of a `Consumer`. */
export class TypedConsumer<Key, Value>
  extends ConsumerControls
  implements AsyncIterable<TypedRecord<Key, Value>>
{
  /** The consumer it stands on. */
  readonly untyped: Consumer;
  readonly #how: Decoding<Key, Value>;

  /** @internal */
  constructor(
    serdes: TopicSerdes<never, Key, never, Value>,
    consumer: Consumer,
    onInvalid: OnInvalid,
  ) {
    super(() => ConsumerControls.coreOf(consumer));
    this.untyped = consumer;
    this.#how = { serdes, onInvalid };
  }

  [Symbol.asyncIterator](): AsyncGenerator<TypedRecord<Key, Value>, void, undefined> {
    return this.records();
  }

  /**
   * Yields the decoded records one by one.
   * @throws MillraceError `INVALID_RECORD` (with `onInvalid: "fail"`), and what ends a loop of
   *   `Consumer`
   */
  async *records(
    options: ConsumerIterationOptions = {},
  ): AsyncGenerator<TypedRecord<Key, Value>, void, undefined> {
    for await (const record of this.untyped.records(options)) {
      const typed = await readTyped(record, this.#how);
      if (typed !== undefined) {
        yield typed;
      }
    }
  }

  /**
   * Yields the decoded records in the batches in which producers wrote them, which is cheaper for
   * many records.
   */
  async *batches(
    options: ConsumerIterationOptions = {},
  ): AsyncGenerator<TypedBatch<Key, Value>, void, undefined> {
    for await (const batch of this.untyped.batches(options)) {
      yield await typedBatch(batch, (record) => readTyped(record, this.#how));
    }
  }

  /**
   * Resolves with up to `maxRecords` decoded records as soon as there are any, or with none after
   * `timeoutMs`. They count as processed at the next `poll` or at `commit()`.
   * @throws MillraceError `INVALID_RECORD` (with `onInvalid: "fail"`) after the records before that
   *   one, and what `Consumer.poll` throws
   */
  poll(options: PollOptions = {}): Promise<TypedRecord<Key, Value>[]> {
    return ConsumerControls.coreOf(this).poller.poll(options, (record) =>
      readTyped(record, this.#how),
    );
  }

  /**
   * Calls `handler` for each decoded record, up to `concurrency` at a time, in order per partition
   * or key. The promise resolves when the consumer closes or `options.signal` aborts.
   *
   * If the handler throws, the record is tried again as `retry` says. After its last failure it
   * goes to the `deadLetter` topic, and without that option the promise rejects. `onInvalid`
   * decides whether a record that does not fit its schema fails or is skipped.
   */
  run(
    handler: (record: TypedRecord<Key, Value>, tx: KeyedRecordTransaction) => unknown,
    options: TransactionalRunOptions,
  ): Promise<void>;
  run(
    handler: (record: TypedRecord<Key, Value>, context: RecordContext) => unknown,
    options?: RunOptions,
  ): Promise<void>;
  run(
    handler: (record: TypedRecord<Key, Value>, context: KeyedRecordTransaction) => unknown,
    options?: RunOptions,
  ): Promise<void> {
    if (typeof handler !== "function") {
      // Refused there.
      return this.untyped.run(handler, options);
    }
    const work = async (record: ConsumerRecord, context: RecordContext): Promise<void> => {
      const typed = await readTyped(record, this.#how);
      if (typed !== undefined) {
        // It has a `send` in each run, which throws where there is no transaction.
        await handler(typed, context as KeyedRecordTransaction);
      }
    };
    return this.untyped.run(work, options);
  }

  /**
   * Calls `handler` with lists of decoded records, as `Consumer.runBatches` does. A record that does
   * not fit is left out, or fails alone after the records before it, as `onInvalid` says.
   */
  runBatches(
    handler: ListHandler<TypedRecord<Key, Value>>,
    options?: RunBatchesOptions,
  ): Promise<void> {
    if (typeof handler !== "function") {
      // Refused there.
      return this.untyped.runBatches(handler, options);
    }
    // `onInvalid` gets a record once, however often its list is tried.
    const skipped = new WeakSet<ConsumerRecord>();
    const work: ListHandler = async (records, context) => {
      const list: TypedRecord<Key, Value>[] = [];
      for (const record of records) {
        const typed = skipped.has(record) ? undefined : await readTyped(record, this.#how);
        if (typed === undefined) {
          skipped.add(record);
        } else {
          list.push(typed);
        }
      }
      if (list.length > 0) {
        await handler(list, context);
      }
    };
    return this.untyped.runBatches(work, options);
  }
}

/**
 * Decodes a record. Resolves to undefined if it does not fit, and `onInvalid` has dealt with it.
 */
export async function readTyped<Key, Value>(
  record: ConsumerRecord,
  how: Decoding<Key, Value>,
  needed?: SchemaNeeded,
): Promise<TypedRecord<Key, Value> | undefined> {
  const { onInvalid, serdes } = how;
  try {
    if (needed !== undefined) {
      await needed.load(serdes.registry);
    }
    return deserialize(serdes, record);
  } catch (error) {
    if (error instanceof SchemaNeeded) {
      return readTyped(record, how, error);
    }
    const issues = issuesOf(error);
    if (issues === undefined || onInvalid === "fail") {
      throw error;
    }
    if (onInvalid !== "skip") {
      await onInvalid(record, issues);
    }
    return undefined;
  }
}
