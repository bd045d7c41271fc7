// A consumer of one typed topic: decodes, checks, and does what its user wants with records that do
// not fit.

import type {
  CommittedPosition,
  Consumer,
  ConsumerEvents,
  ConsumerHealth,
  ConsumerIterationOptions,
  ConsumerOptions,
  ConsumerRecord,
  PartitionLag,
  PartitionOffset,
  RecordContext,
  RecordTransactionScope,
  RunOptions,
  StartPosition,
  TransactionalRunOptions,
} from "@millrace/client-consumer";
import type { Duration } from "@millrace/client-core";
import {
  copyOptions,
  integerFrom,
  listOf,
  optional,
  refusal,
  rule,
  withDefault,
} from "@millrace/client-core";
import type { CloseOptions } from "@millrace/client-producer";
import type { Offset, TopicPartition } from "@millrace/protocol";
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
  | "fail"
  | "skip"
  | ((record: ConsumerRecord, issues: readonly Issue[]) => unknown);

/** As a consumer's, for the one topic, and what becomes of records that do not fit. */
export interface TypedConsumerOptions<Time = number>
  extends Omit<ConsumerOptions<Time>, "topics" | "partitions"> {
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
const partitionsOption = optional(listOf(integerFrom(0, 0x7fffffff)));

/** Takes apart what is for the typed consumer, and the rest, which `Consumer` checks. @internal */
export function readTypedConsumerOptions(options: TypedConsumerOptions<Duration>): {
  readonly onInvalid: OnInvalid;
  readonly partitions: readonly number[] | undefined;
  readonly rest: ConsumerOptions<Duration>;
} {
  const given: TypedConsumerOptions<Duration> & Pick<ConsumerOptions<Duration>, "topics"> =
    copyOptions(options);
  const { onInvalid, partitions, ...rest } = given;
  if (rest.topics !== undefined) {
    throw refusal("topics: unknown option; a typed topic's consumer reads that topic");
  }
  return {
    onInvalid: onInvalidOption(onInvalid, "onInvalid"),
    partitions: partitionsOption(partitions, "partitions"),
    rest,
  };
}

export interface Decoding<Key, Value> {
  readonly serdes: TopicSerdes<never, Key, never, Value>;
  readonly onInvalid: OnInvalid;
}

/** Reads records as the topic's types. It has every method of a `Consumer`. */
export class TypedConsumer<Key, Value>
  implements AsyncIterable<TypedRecord<Key, Value>>, AsyncDisposable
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
    options: ConsumerIterationOptions<Duration> = {},
  ): AsyncGenerator<TypedRecord<Key, Value>, void, undefined> {
    for await (const record of this.untyped.records(options)) {
      const typed = await readTyped(record, this.#how);
      if (typed !== undefined) {
        yield typed;
      }
    }
  }

  /** As `Consumer.batches`. */
  async *batches(
    options: ConsumerIterationOptions<Duration> = {},
  ): AsyncGenerator<TypedBatch<Key, Value>, void, undefined> {
    for await (const batch of this.untyped.batches(options)) {
      yield await typedBatch(batch, (record) => readTyped(record, this.#how));
    }
  }

  /**
   * As `Consumer.run`. A record that does not fit fails the run, or counts as handled, according to
   * `onInvalid`.
   */
  run(
    handler: (record: TypedRecord<Key, Value>, tx: RecordTransactionScope) => unknown,
    options: TransactionalRunOptions<Duration>,
  ): Promise<void>;
  run(
    handler: (record: TypedRecord<Key, Value>, context: RecordContext) => unknown,
    options?: RunOptions<Duration>,
  ): Promise<void>;
  run(
    handler: (record: TypedRecord<Key, Value>, context: RecordTransactionScope) => unknown,
    options?: RunOptions<Duration>,
  ): Promise<void> {
    if (typeof handler !== "function") {
      // Refused there.
      return this.untyped.run(handler, options);
    }
    const work = async (record: ConsumerRecord, context: RecordContext): Promise<void> => {
      const typed = await readTyped(record, this.#how);
      if (typed !== undefined) {
        // It has a `send` in each run, which throws where there is no transaction.
        await handler(typed, context as RecordTransactionScope);
      }
    };
    return this.untyped.run(work, options);
  }

  /** As `Consumer.ready`. */
  ready(): Promise<void> {
    return this.untyped.ready();
  }

  /** As `Consumer.expiredCount`. */
  get expiredCount(): number {
    return this.untyped.expiredCount;
  }

  /** As `Consumer.partitions`. */
  partitions(): TopicPartition[] {
    return this.untyped.partitions();
  }

  /** As `Consumer.position`. */
  position(topic: string, partition: number): Offset | undefined {
    return this.untyped.position(topic, partition);
  }

  /** As `Consumer.processedPosition`. */
  processedPosition(topic: string, partition: number): Offset | undefined {
    return this.untyped.processedPosition(topic, partition);
  }

  /** As `Consumer.positions`. */
  positions(): Required<PartitionOffset>[] {
    return this.untyped.positions();
  }

  /** As `Consumer.processedPositions`. */
  processedPositions(): Required<PartitionOffset>[] {
    return this.untyped.processedPositions();
  }

  /** As `Consumer.seek`. */
  seek(topic: string, partition: number, to: Offset | StartPosition<Duration>): void {
    this.untyped.seek(topic, partition, to);
  }

  /** As `Consumer.pause`. */
  pause(partitions?: readonly TopicPartition[]): void {
    this.untyped.pause(partitions);
  }

  /** As `Consumer.resume`. */
  resume(partitions?: readonly TopicPartition[]): void {
    this.untyped.resume(partitions);
  }

  /** As `Consumer.paused`. */
  paused(): TopicPartition[] {
    return this.untyped.paused();
  }

  /** As `Consumer.commit`. */
  commit(positions?: readonly (TopicPartition & CommittedPosition)[]): Promise<void> {
    return this.untyped.commit(positions);
  }

  /** As `Consumer.endOffsets`. */
  endOffsets(): Promise<Required<PartitionOffset>[]> {
    return this.untyped.endOffsets();
  }

  /** As `Consumer.lag`. */
  lag(): Promise<PartitionLag[]> {
    return this.untyped.lag();
  }

  /** As `Consumer.health`. */
  health(): ConsumerHealth {
    return this.untyped.health();
  }

  /** As `Consumer.on`. */
  on<Name extends keyof ConsumerEvents>(
    name: Name,
    listener: (event: ConsumerEvents[Name]) => void,
  ): () => void {
    return this.untyped.on(name, listener);
  }

  /** As `Consumer.close`. */
  close(options: CloseOptions<Duration> = {}): Promise<void> {
    return this.untyped.close(options);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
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
