// The records of a dead-letter topic, and which of them are done with: a group of their own
// remembers it.

import { type ClusterClient, throwIfAborted, underSignal } from "@millrace/client-core";
import { warnerOf, warnOfUnknown } from "@millrace/client-core/internal";
import type { Offset } from "@millrace/protocol";
import { type AbortSignalLike, createTextDecoder } from "@millrace/runtime";
import { Consumer } from "./consumer.js";
import type { ConsumerRecord } from "./consumer-record.js";
import { DeadLetterMarks, type Span, type Spans } from "./dead-letter-marks.js";
import { type DeadLetter, deadLetterHeaders, originalHeaders } from "./processing/dead-letters.js";
import { replayTargetHeader } from "./replay-target.js";

const decoder = createTextDecoder();

/** One record that could not be processed, as its dead-letter topic has it. */
export interface FailedRecord {
  readonly record: ConsumerRecord;
  /** Where it came from; undefined: something else wrote it. */
  readonly origin:
    | { readonly topic: string; readonly partition: number; readonly offset: number }
    | undefined;
  /** The consumer group; null: none, or unknown. */
  readonly group: string | null;
  /** How often it was tried; null: unknown. */
  readonly attempts: number | null;
  /** The error of the last attempt. */
  readonly cause: string;
  /** The stack of that error, with its causes; undefined if it had none. */
  readonly stack?: string | undefined;
  /** Milliseconds since 1970. */
  readonly failedAtMs: number;
}

/**
 * Returns the original record, addressed to `topic`, for a replay. It has a new time: with the old
 * one, the retention of a quiet topic would take it at once. Send it with a producer that has
 * `compressToFit`.
 *
 * With `options.group`, members of other groups pass over the record. Consumers without a group and
 * Kafka's clients still get it.
 */
export function originalOf(
  { record }: FailedRecord,
  topic: string,
  options?: { readonly group?: string | undefined },
): Omit<DeadLetter, "timestamp"> {
  warnOfUnknown(options ?? {}, ["group"], warnerOf());
  const target = options?.group === undefined ? [] : [replayTargetHeader(topic, options.group)];
  const headers = [...originalHeaders(record), ...target];
  return { topic, key: record.key, value: record.value, headers };
}

/** Numbers that say what went wrong: `HTTP 404`, `status code 503`, `exit code 1`. */
const codes = /\b(?:http(?:\/[\d.]+)?|status(?:code)?|smtp|code|errno|exit)\W{1,3}\d{1,3}\b/;
/**
 * All else is about the one record: places (`orders-5@17`), mail addresses, UUIDs, hexadecimal
 * ids, and numbers, also as parts of a date, an address or an amount.
 */
const particulars =
  /[\w.+-]{1,64}@[\w.-]{1,255}\.[a-z]{2,}|[\w.-]+-\d+@\d+|[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|\b(?=[a-f]*\d)[\da-f]{4,}\b|\b\d+(?:[-.,:T]\d+)*/;
const numbers = new RegExp(`(${codes.source})|${particulars.source}`, "gi");

/**
 * A failure's cause without what is about the one record, so that failures of one kind have one.
 */
export const kindOfFailure = (cause: string): string =>
  cause.replace(numbers, (_, code?: string) => code ?? "#");

/** A letter is larger than its record, which may be as large as a consumer reads by default. */
const DECOMPRESSED_BYTES_MAX = 128 * 1024 * 1024;

/** A letter that was open when it was read. */
interface Entry {
  readonly letter: FailedRecord;
  /** Its offset and the offsets without a record before it, so that neighbours' marks join. */
  readonly span: Span;
}

/**
 * The content of a dead-letter topic at the time of reading, and the marks of its finished letters.
 */
export class DeadLetterTopic {
  readonly #marks: DeadLetterMarks;
  /** The letters of each failure. */
  readonly #byStory = new Map<string, Entry[]>();
  #hasRecords = false;
  #hasOrigin = false;

  private constructor(marks: DeadLetterMarks) {
    this.#marks = marks;
  }

  /** Reads the open letters. @throws MillraceError `UNKNOWN_TOPIC_OR_PARTITION`, ... */
  static async read(
    client: ClusterClient,
    topic: string,
    signal?: AbortSignalLike | undefined,
  ): Promise<DeadLetterTopic> {
    await using consumer = new Consumer({
      onExpired: "deliver",
      client,
      topics: topic,
      from: "earliest",
      maxDecompressedBytes: DECOMPRESSED_BYTES_MAX,
    });
    const ends = await client.retry(() => underSignal(consumer.endOffsets(), signal), {
      timeoutMs: client.requestTimeoutMs,
      signal,
    });
    const marks = new DeadLetterMarks(client, await client.metadata.topic(topic, { signal }));
    await marks.load(signal);
    for (const { offset: end, partition } of ends) {
      const start = Math.min(marks.firstOpen(partition), end);
      if (start > (consumer.position(topic, partition) ?? 0)) {
        consumer.seek(topic, partition, start);
      }
    }
    const letters = new DeadLetterTopic(marks);
    const readTo = new Map<number, Offset>();
    for await (const record of consumer.records({ signal, until: ends })) {
      const { offset, partition } = record;
      letters.#take(record, { from: readTo.get(partition) ?? 0, to: offset + 1 });
      readTo.set(partition, offset + 1);
    }
    throwIfAborted(signal);
    return letters;
  }

  /** It has records, and none of them names a source topic: something else is in this topic. */
  get isForeign(): boolean {
    return this.#hasRecords && !this.#hasOrigin;
  }

  /**
   * The letters that were neither replayed nor dropped, oldest first. A record that has two dead
   * letters, since its process was killed in between, is there once.
   */
  get open(): readonly FailedRecord[] {
    const isOpen = ({ letter: { record } }: Entry): boolean =>
      !this.#marks.isDone(record.partition, record.offset);
    return [...this.#byStory.values()]
      .flatMap((entries) => entries.findLast(isOpen)?.letter ?? [])
      .sort((one, other) => one.failedAtMs - other.failedAtMs);
  }

  /**
   * Checks that `finish` can store the marks of these letters. Call it before they are sent again.
   * @throws MillraceError `OFFSET_METADATA_TOO_LARGE` when finished and open letters of a partition
   *   would alternate more than about 21,000 times
   */
  checkFinish(letters: readonly FailedRecord[]): void {
    this.#marks.check(this.#spansOf(letters));
  }

  /**
   * Marks these letters as done, permanently and for every reader of this topic.
   * @throws MillraceError as `checkFinish`; no letter is marked then
   */
  async finish(letters: readonly FailedRecord[]): Promise<void> {
    await this.#marks.add(this.#spansOf(letters));
  }

  #take(record: ConsumerRecord, span: Span): void {
    this.#hasRecords = true;
    this.#hasOrigin ||= record.header(deadLetterHeaders.topic) !== null;
    if (!this.#marks.isDone(record.partition, record.offset)) {
      const letter = letterOf(record.copy());
      append(this.#byStory, storyOf(letter), { letter, span });
    }
  }

  #spansOf(letters: readonly FailedRecord[]): Spans {
    const spans = new Map<number, Span[]>();
    for (const { letter, span } of letters.flatMap(
      (each) => this.#byStory.get(storyOf(each)) ?? [],
    )) {
      append(spans, letter.record.partition, span);
    }
    return spans;
  }
}

function append<Key, Item>(lists: Map<Key, Item[]>, key: Key, item: Item): void {
  const list = lists.get(key) ?? [];
  lists.set(key, list);
  list.push(item);
}

function letterOf(record: ConsumerRecord): FailedRecord {
  const headers = new Map(
    record.headers.map(({ key, value }) => [key, value === null ? "" : decoder.decode(value)]),
  );
  const number = (name: string): number => Number(headers.get(name) ?? Number.NaN);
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

/**
 * The same for two dead letters of one failure. The record's timestamp tells apart two records at
 * the same offset of a topic that was created again.
 */
function storyOf({ group, origin, record }: FailedRecord): string {
  return origin === undefined
    ? `${record.partition}@${record.offset}`
    : JSON.stringify([group, origin, record.header(deadLetterHeaders.recordTimestamp)]);
}
