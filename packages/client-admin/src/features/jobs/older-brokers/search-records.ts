// Searches a topic for a record by its name and a header, at any age.

import {
  isMillraceError,
  MillraceError,
  type RequestOf,
  type ResponseOf,
} from "@millrace/protocol";
import { call, currentTopic, knownTopic } from "../../../calls/call.js";
import type { JobQuery } from "../job-query.js";
import { newestFirst } from "./find-job.js";

type Found = NonNullable<ResponseOf<"searchRecords">["record"]>;

export interface SearchedRecord extends Omit<Found, "headers"> {
  readonly partition: number;
  readonly headers: ReadonlyMap<string, string>;
}

export interface RecordSearch
  extends Omit<RequestOf<"searchRecords">, "offset" | "partition" | "topicId"> {
  readonly topic: string;
  /** Sees the matches in the order of the log, and returns false for one that does not count. */
  readonly accepts?: (record: SearchedRecord) => boolean;
}

/** Resolves to the first match of a partition, or to the last; of several partitions', to the newest. */
export async function searchTopic(
  query: JobQuery,
  search: RecordSearch,
): Promise<SearchedRecord | undefined> {
  const { context, options } = query;
  try {
    const { partitions } = await call(context, options, (attempt) =>
      currentTopic(context, search.topic, attempt),
    );
    const found = await Promise.all(partitions.map((it) => searchIn(query, search, it.partition)));
    return newestFirst(found.flatMap((record) => record ?? []))[0];
  } catch (error) {
    if (isMillraceError(error) && error.code === "UNKNOWN_TOPIC_OR_PARTITION") {
      return undefined;
    }
    throw error;
  }
}

async function searchIn(
  { context, options }: JobQuery,
  { accepts, topic, ...search }: RecordSearch,
  partition: number,
): Promise<SearchedRecord | undefined> {
  const ask = (offset: number): Promise<ResponseOf<"searchRecords">> =>
    call(context, options, async (attempt) => {
      const lookUp = attempt.number > 0 ? currentTopic : knownTopic;
      const { partitions, topicId } = await lookUp(context, topic, attempt);
      const nodeId = partitions[partition]?.leaderId ?? -1;
      if (nodeId < 0) {
        throw new MillraceError("LEADER_NOT_AVAILABLE", `${topic}-${partition} has no leader`);
      }
      const request = { ...search, topicId, partition, offset };
      return (await context.client.request({ nodeId }, "searchRecords", request, attempt)).body;
    });
  let found: SearchedRecord | undefined;
  for (let offset: number | null = 0; offset !== null && (search.wantsLast || !found); ) {
    const { nextOffset, record } = await ask(offset);
    if (record !== null) {
      const headers = new Map(record.headers.map(({ key, value }) => [key, value]));
      const match = { ...record, partition, headers };
      found = accepts?.(match) === false ? found : match;
    }
    offset = nextOffset;
  }
  return found;
}
