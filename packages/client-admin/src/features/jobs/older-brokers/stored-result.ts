// Reads a job's result from the topic `NAME-results`.

import {
  JOB_ERROR_HEADER,
  JOB_RECORD_HEADER,
  type JobRecord,
  jobIdAt,
  parseJobRecord,
  resultsTopicOf,
} from "@millrace/protocol/internal";
import type { StoredResult } from "../../queue-types.js";
import type { JobQuery } from "../job-query.js";
import { type SearchedRecord, searchTopic } from "./search-records.js";

const WHOLE = 0x7fffffff;

export interface ResultEntries {
  readonly result: StoredResult | undefined;
  /** The error in the worker's note of a failure. */
  readonly error: string | undefined;
}

/**
 * Resolves to what is stored for exactly this record. If the job ran twice, the first result counts.
 * A worker never gives a result an earlier timestamp than its job has, so the search begins there.
 */
export async function findResult(
  query: JobQuery,
  jobId: string,
  record: JobRecord,
): Promise<ResultEntries> {
  let error: string | undefined;
  const isResult = ({ headers }: SearchedRecord): boolean => {
    error = headers.get(JOB_ERROR_HEADER) ?? error;
    return !headers.has(JOB_ERROR_HEADER);
  };
  const found = await searchTopic(query, {
    topic: resultsTopicOf(record.topic),
    name: jobId,
    header: { key: JOB_RECORD_HEADER, value: jobIdAt(record) },
    sinceMs: record.timestamp,
    wantsLast: false,
    maxBytes: WHOLE,
    accepts: isResult,
  });
  return { result: found && { value: found.value, timestamp: found.timestamp }, error };
}

/** Resolves to the job's record that the id's last result or note belongs to. */
export async function recordOfLastResult(
  query: JobQuery,
  topic: string,
  jobId: string,
): Promise<JobRecord | undefined> {
  const search = { name: jobId, header: null, sinceMs: -1, wantsLast: true, maxBytes: 0 };
  const found = await searchTopic(query, { ...search, topic: resultsTopicOf(topic) });
  return parseJobRecord(topic, found?.headers.get(JOB_RECORD_HEADER) ?? "");
}
