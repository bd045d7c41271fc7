// Finds records through the brokers' index of names: the dead letters of one record, or the jobs of an id.

import { errorFromItem, type TopicMetadata } from "@millrace/client-core";
import {
  EARLIEST_TIMESTAMP,
  LETTER_OFFSET_HEADER,
  MillraceError,
  type Offset,
  parseJobRecord,
  RecordWalker,
  type RequestOf,
  type ResponseOf,
  readBatch,
  recordIdProblem,
} from "@millrace/protocol";
import { Budget } from "@millrace/runtime";
import { ConsumerRecord } from "../consumer-record.js";
import type { Source } from "./replay-evidence.js";

type Search = Pick<RequestOf<"searchRecords">, "offset" | "partition"> &
  Partial<RequestOf<"searchRecords">>;
export type FoundRecord = NonNullable<ResponseOf<"searchRecords">["record"]> &
  Pick<ResponseOf<"searchRecords">, "batch">;

export interface FoundLetter {
  readonly partition: number;
  readonly offset: Offset;
  /** Undefined for a large letter. */
  readonly record: ConsumerRecord | undefined;
}

/** Each search and each match takes a request. Beyond this many of either, a read of all open letters is quicker. */
const SEARCHES_MAX = new Budget("dead.searches", 100);

const anyRecord = { name: null, header: null, sinceMs: -1, wantsLast: false, maxBytes: 0 };

function withTopic<T>(
  { client, signal, topic }: Source,
  work: (metadata: TopicMetadata) => Promise<T> | T,
  { isFresh }: { readonly isFresh: boolean },
): Promise<T> {
  let needsRefresh = isFresh;
  const attempt = async (): Promise<T> => {
    if (needsRefresh) {
      await client.metadata.refresh([topic], { signal });
    }
    needsRefresh = true;
    return await work(await client.metadata.topic(topic, { signal }));
  };
  return client.retry(attempt, { signal, timeoutMs: client.requestTimeoutMs, isIdleTimeout: true });
}

export const partitionsOf = (source: Source): Promise<number[]> =>
  withTopic(source, ({ partitions }) => partitions.map(({ partition }) => partition), {
    isFresh: true,
  });

function leaderIn({ name, partitions }: TopicMetadata, partition: number): { nodeId: number } {
  const nodeId = partitions[partition]?.leaderId ?? -1;
  if (nodeId < 0) {
    throw new MillraceError("LEADER_NOT_AVAILABLE", `${name}-${partition} has no leader`);
  }
  return { nodeId };
}

export function search(source: Source, wanted: Search): Promise<ResponseOf<"searchRecords">> {
  const { client, signal } = source;
  const ask = async (metadata: TopicMetadata) => {
    const request = { ...anyRecord, ...wanted, topicId: metadata.topicId };
    const leader = leaderIn(metadata, wanted.partition);
    return (await client.request(leader, "searchRecords", request, { signal })).body;
  };
  return withTopic(source, ask, { isFresh: false });
}

export function logStartOf(source: Source, partition: number): Promise<Offset> {
  const { client, signal } = source;
  const ask = async (metadata: TopicMetadata): Promise<Offset> => {
    const { topicId } = metadata;
    const wanted = { topicId, partition, timestamp: EARLIEST_TIMESTAMP, currentLeaderEpoch: -1 };
    const request = { isolationLevel: 0, partitions: [wanted] } as const;
    const leader = leaderIn(metadata, partition);
    const [found] = (await client.request(leader, "listOffsets", request, { signal })).body
      .partitions;
    if (found !== undefined && found.errorCode !== 0) {
      throw errorFromItem(found);
    }
    return found?.offset ?? 0;
  };
  return withTopic(source, ask, { isFresh: false });
}

/** Yields the matches in the order of the log. */
export async function* searchAll(source: Source, wanted: Search): AsyncGenerator<FoundRecord> {
  for (let offset: Offset | null = wanted.offset; offset !== null; ) {
    const { batch, nextOffset, record }: ResponseOf<"searchRecords"> = await search(source, {
      ...wanted,
      offset,
    });
    if (record !== null) {
      yield { ...record, batch };
    }
    offset = nextOffset;
  }
}

const aboutOffset = (offset: Offset): Partial<Search> => ({
  header: { key: LETTER_OFFSET_HEADER, value: String(offset) },
});

async function* searchLetters(
  source: Source,
  searches: readonly Partial<Search>[],
): AsyncGenerator<FoundLetter> {
  for (const partition of await partitionsOf(source)) {
    for (const wanted of searches) {
      for await (const { batch, offset } of searchAll(source, {
        ...wanted,
        partition,
        offset: 0,
        withBatch: true,
      })) {
        yield {
          partition,
          offset,
          record: batch && (await onlyRecordOf(source, partition, batch)),
        };
      }
    }
  }
}

async function onlyRecordOf(
  { client, topic }: Source,
  partition: number,
  batch: Uint8Array,
): Promise<ConsumerRecord | undefined> {
  const { header, payload } = await readBatch(batch, 0, {
    compute: client.runtime.compute,
    maxDecompressedBytes: batch.length,
  });
  const walker = new RecordWalker(header, payload);
  return walker.next() ? new ConsumerRecord({ topic, partition }, walker) : undefined;
}

/** Returns the letters about this offset, whichever their source partition and their group. */
export async function findLetters(source: Source, failedOffset: Offset): Promise<FoundLetter[]> {
  const letters: FoundLetter[] = [];
  for await (const letter of searchLetters(source, [aboutOffset(failedOffset)])) {
    letters.push(letter);
  }
  return letters;
}

/** Returns the letters that may be of these jobs of `topic`; undefined if a read of all letters costs less. */
export async function findLettersOfJobs(
  source: Source,
  topic: string,
  jobIds: readonly string[],
): Promise<FoundLetter[] | undefined> {
  const searches = jobIds
    .filter((name) => recordIdProblem(name) === undefined)
    .flatMap((name) => {
      // Only the letter of a retry carries a generated id.
      const record = parseJobRecord(topic, name);
      return record === undefined ? [{ name }] : [{ name }, aboutOffset(record.offset)];
    });
  if (searches.length > SEARCHES_MAX.limit) {
    return undefined;
  }
  const letters = new Map<string, FoundLetter>();
  for await (const letter of searchLetters(source, searches)) {
    letters.set(`${letter.partition}@${letter.offset}`, letter);
    if (letter.record === undefined || letters.size > SEARCHES_MAX.limit) {
      return undefined;
    }
  }
  return [...letters.values()].sort((one, other) => one.offset - other.offset);
}
