// Reads the open letters of a dead-letter topic.

import { type ClusterClient, throwIfAborted, underSignal } from "@millrace/client-core";
import type { Offset } from "@millrace/protocol";
import { contentChecksum } from "@millrace/protocol";
import { type AbortSignalLike, createTextDecoder } from "@millrace/runtime";
import { Consumer } from "../consumer.js";
import type { ConsumerRecord } from "../consumer-record.js";
import { deadLetterHeaders } from "../processing/dead-letters.js";
import { DeadLetterMarks, type Span } from "./dead-letter-marks.js";
import type { PageRanges } from "./dead-letter-pages.js";
import type { ToldLetter } from "./dead-letter-repeats.js";
import type { FailedRecord } from "./failed-record.js";
import type { FoundLetter } from "./find-letters.js";
import { GroupKinds } from "./job-letters.js";

const decoder = createTextDecoder();

type Ends = Awaited<ReturnType<Consumer["endOffsets"]>>;

export type { FailedRecord };

/** A letter is larger than its record, which may be as large as a consumer reads by default. */
const DECOMPRESSED_BYTES_MAX = 128 * 1024 * 1024;

const ONE_BATCH = { maxPartitionBytes: 1 };

const NOTHING: Span = { from: 0, to: 0 };

/** A letter that was open when it was read. */
export interface Entry extends ToldLetter {
  readonly letter: FailedRecord;
}

/** A dead-letter topic up to its ends at the time of opening. */
export class LetterSource {
  readonly marks: DeadLetterMarks;
  readonly groups = new GroupKinds();
  readonly place: LetterTopic;
  readonly #ends: Ends;
  #hasRecords = false;
  #hasOrigin = false;

  private constructor(place: LetterTopic, marks: DeadLetterMarks, ends: Ends) {
    this.place = place;
    this.marks = marks;
    this.#ends = ends;
  }

  /** @param found the only letters that will be read */
  static async open(place: LetterTopic, found?: readonly FoundLetter[]): Promise<LetterSource> {
    const { client, signal, topic } = place;
    const hasAll = found?.every(({ record }) => record !== undefined) === true;
    await using consumer = hasAll ? undefined : consumerOf(place);
    const ends = consumer === undefined ? [] : await endsOf(consumer, place);
    const marks = new DeadLetterMarks(client, await client.metadata.topic(topic, { signal }));
    for (const state of consumer ? Consumer.coreOf(consumer).subscription.states() : []) {
      marks.epochs.set(state.partition, state.leaderEpoch);
    }
    await marks.load(signal);
    return new LetterSource(place, marks, ends);
  }

  /** Needs a `read` first. */
  get isForeign(): boolean {
    return this.#hasRecords && !this.#hasOrigin;
  }

  /** Yields the open letters of all partitions, or of a page. Their records are views of fetched batches. */
  async *read(page?: PageRanges): AsyncGenerator<Entry> {
    const { signal, topic } = this.place;
    const isOneLetter =
      page?.size === 1 && [...page.values()].every(({ from, to }) => to - from === 1);
    await using consumer = consumerOf(this.place, isOneLetter ? ONE_BATCH : {});
    // A seek needs the consumer to know its partitions.
    await endsOf(consumer, this.place);
    const readTo = new Map<number, Offset>();
    const until = this.#ends.map((end) => {
      const { partition } = end;
      const { from, to } =
        page === undefined ? { from: 0, to: end.offset } : (page.get(partition) ?? NOTHING);
      const start = Math.min(Math.max(this.marks.firstOpen(partition), from), to);
      if (start > (consumer.position(topic, partition) ?? 0)) {
        consumer.seek(topic, partition, start);
      }
      readTo.set(partition, from);
      return { ...end, offset: to };
    });
    for await (const record of consumer.records({ signal, until })) {
      const { offset, partition } = record;
      const span = { from: readTo.get(partition) ?? 0, to: offset + 1 };
      readTo.set(partition, span.to);
      yield* this.#entryIfOpen(record, span);
    }
    throwIfAborted(signal);
  }

  /** Yields those of the letters that are open. Only one that came without its record is fetched. */
  async *readFound(found: readonly FoundLetter[]): AsyncGenerator<Entry> {
    for (const { offset, partition, record } of found) {
      const span = { from: offset, to: offset + 1 };
      yield* record === undefined
        ? this.read(new Map([[partition, span]]))
        : this.#entryIfOpen(record, span);
    }
  }

  *#entryIfOpen(record: ConsumerRecord, span: Span): Generator<Entry> {
    const { offset, partition } = record;
    this.#hasRecords = true;
    this.#hasOrigin ||= record.header(deadLetterHeaders.topic) !== null;
    if (!this.marks.isDone(partition, offset)) {
      const letter = letterOf(record);
      const originOffset = letter.origin?.offset ?? offset;
      const names = { story: storyOf(letter), subject: subjectOf(letter) };
      yield { letter, partition, span, originOffset, checksum: checksumOf(letter), ...names };
    }
  }
}

interface LetterTopic {
  readonly client: ClusterClient;
  readonly topic: string;
  readonly signal: AbortSignalLike | undefined;
}

const consumerOf = (
  { client, topic }: LetterTopic,
  sizes: Partial<typeof ONE_BATCH> = {},
): Consumer =>
  new Consumer({
    ...sizes,
    onExpired: "deliver",
    onReplay: "deliver",
    // A letter that is missed stays open, so a warning is enough.
    onUnconfirmedEnd: "accept",
    client,
    topics: topic,
    from: "earliest",
    maxDecompressedBytes: DECOMPRESSED_BYTES_MAX,
  });

const endsOf = (consumer: Consumer, { client, signal }: LetterTopic): Promise<Ends> =>
  client.retry(() => underSignal(consumer.endOffsets(), signal), {
    timeoutMs: client.requestTimeoutMs,
    isIdleTimeout: client.hasIdleTimeout,
    signal,
  });

function letterOf(record: ConsumerRecord): FailedRecord {
  const headers = new Map(
    record.headers.map(({ key, value }) => [key, value === null ? "" : decoder.decode(value)]),
  );
  const number = (name: string): number => Number(headers.get(name) || Number.NaN);
  const topic = headers.get(deadLetterHeaders.topic);
  const attempts = number(deadLetterHeaders.attempts);
  const failedAtMs = number(deadLetterHeaders.failedAt);
  return {
    record,
    origin:
      topic === undefined
        ? undefined
        : {
            topic,
            partition: number(deadLetterHeaders.partition),
            offset: number(deadLetterHeaders.offset),
          },
    group: headers.get(deadLetterHeaders.group) ?? null,
    attempts: Number.isNaN(attempts) ? null : attempts,
    cause: headers.get(deadLetterHeaders.message) ?? "unknown",
    stack: headers.get(deadLetterHeaders.stack),
    failedAtMs: Number.isNaN(failedAtMs) ? record.timestamp : failedAtMs,
  };
}

const isPosition = (value: number): boolean => Number.isSafeInteger(value) && value >= 0;

/**
 * The same for two dead letters of one failure. The record's timestamp tells apart two records at
 * the same offset of a topic that was created again. A letter that names no offset stands alone.
 */
export function storyOf({ group, origin, record }: FailedRecord): string {
  return origin === undefined || ![origin.partition, origin.offset].every(isPosition)
    ? `${record.partition}@${record.offset}`
    : JSON.stringify([group, origin, record.header(deadLetterHeaders.recordTimestamp)]);
}

/** The same for the letters of all groups that have failed on one record. */
export const subjectOf = (letter: FailedRecord): string => storyOf({ ...letter, group: null });

export const checksumOf = ({ record }: FailedRecord): number =>
  contentChecksum(record.key, record.value);
