// Finds records through the brokers' index of names: the dead letters of one record, or the jobs of an id.

import type { TopicMetadata } from "@millrace/client-core";
import { MillraceError, type Offset, type RequestOf, type ResponseOf } from "@millrace/protocol";
import { LETTER_OFFSET_HEADER } from "@millrace/protocol/internal";
import type { PageRanges } from "./dead-letter-pages.js";
import type { Source } from "./replay-evidence.js";

type Search = Pick<RequestOf<"searchRecords">, "offset" | "partition"> &
  Partial<RequestOf<"searchRecords">>;
export type FoundRecord = NonNullable<ResponseOf<"searchRecords">["record"]>;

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

export function search(source: Source, wanted: Search): Promise<ResponseOf<"searchRecords">> {
  const { client, signal, topic } = source;
  const { partition } = wanted;
  const ask = async ({ partitions, topicId }: TopicMetadata) => {
    const nodeId = partitions[partition]?.leaderId ?? -1;
    if (nodeId < 0) {
      throw new MillraceError("LEADER_NOT_AVAILABLE", `${topic}-${partition} has no leader`);
    }
    const request = { ...anyRecord, ...wanted, topicId };
    return (await client.request({ nodeId }, "searchRecords", request, { signal })).body;
  };
  return withTopic(source, ask, { isFresh: false });
}

/** Yields the matches in the order of the log. */
export async function* searchAll(source: Source, wanted: Search): AsyncGenerator<FoundRecord> {
  for (let offset: Offset | null = wanted.offset; offset !== null; ) {
    const { nextOffset, record }: ResponseOf<"searchRecords"> = await search(source, {
      ...wanted,
      offset,
    });
    if (record !== null) {
      yield record;
    }
    offset = nextOffset;
  }
}

/** Returns a page for each letter about this offset, whichever its source partition and its group. */
export async function findLetters(source: Source, failedOffset: Offset): Promise<PageRanges[]> {
  const header = { key: LETTER_OFFSET_HEADER, value: String(failedOffset) };
  const pages: PageRanges[] = [];
  for (const partition of await partitionsOf(source)) {
    for await (const { offset } of searchAll(source, { partition, offset: 0, header })) {
      pages.push(new Map([[partition, { from: offset, to: offset + 1 }]]));
    }
  }
  return pages;
}
