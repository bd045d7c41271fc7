// Tells what has become of a job. The leader of its partition is asked first. Where the leader has
// forgotten the job, its stored result or its dead letter still shows how it ended.

import { type JobRecord, jobIdAt } from "@millrace/protocol/internal";
import type {
  JobIdentifier,
  JobName,
  JobPosition,
  JobStatus,
  QueueJob,
  StoredResult,
} from "../../queue-types.js";
import { type JobQuery, noContent, removedBeforeTopic, unknownAt } from "../job-query.js";
import { findLetter, isOpen } from "./dead-letter.js";
import { isUnfinished, type JobsOfId, jobAt, jobsOfId, SKEW_MS } from "./find-job.js";
import { searchTopic } from "./search-records.js";
import { findResult, recordOfLastResult } from "./stored-result.js";

export interface JobOutcome {
  readonly status: JobStatus;
  /** The job's own id, if the look-up has used another of its names. */
  readonly jobId: string;
  /** The job's record, also where its state is unknown. For a delayed job, the id's previous record. */
  readonly record?: JobRecord | undefined;
  readonly result?: StoredResult | undefined;
}

interface LookupOptions {
  /** Whether the queue has results, which need the right to read their topic. */
  readonly withResult: boolean;
}

export async function statusAt(query: JobQuery, position: JobPosition): Promise<JobStatus> {
  const job = await jobAt(query, position);
  return job === undefined ? unknownAt(position.topic, position) : await withError(query, job);
}

/** Resolves to an unfinished job of the id if it has any, and else to its newest job. */
export async function currentOutcome(
  query: JobQuery,
  name: Exclude<JobName | JobIdentifier, { readonly offset: number }>,
  lookupOptions: LookupOptions,
): Promise<JobOutcome> {
  const found = await jobsOfId(query, name);
  const status = found.jobs.find(isUnfinished);
  return status === undefined
    ? await newestAmong(query, name.topic, found, lookupOptions)
    : { status, jobId: status.jobId, record: status };
}

/** Resolves to the newest job of the id, with its result. */
export async function newestOutcome(query: JobQuery, name: JobIdentifier): Promise<JobOutcome> {
  return await newestAmong(query, name.topic, await jobsOfId(query, name), { withResult: true });
}

/** Resolves to the state of one record, with its result. */
export async function outcomeAt(
  query: JobQuery,
  jobId: string,
  record: JobRecord,
): Promise<JobOutcome> {
  const job = await jobAt(query, record);
  return await complete(query, { jobId, record, job }, { withResult: true });
}

async function newestAmong(
  query: JobQuery,
  topic: string,
  { delayed, forgotten, jobId, jobs: [newest], removedAt }: JobsOfId,
  lookupOptions: LookupOptions,
): Promise<JobOutcome> {
  if (delayed !== undefined) {
    return { status: delayed, jobId, record: forgotten ?? newest };
  }
  if (removedAt !== undefined) {
    return { status: removedBeforeTopic(topic, jobId, removedAt), jobId };
  }
  if (forgotten !== undefined) {
    return await complete(query, { jobId, record: forgotten, job: undefined }, lookupOptions);
  }
  if (newest !== undefined) {
    return await complete(
      query,
      { jobId: newest.jobId, record: newest, job: newest },
      lookupOptions,
    );
  }
  const record = await lastRecordOf(query, { topic, jobId }, lookupOptions);
  if (record === undefined) {
    return { status: unknownAt(topic), jobId };
  }
  // The topic may have been recreated with fewer partitions.
  const job = await jobAt(query, record).catch((error: unknown) =>
    Object(error).code === "UNKNOWN_TOPIC_OR_PARTITION" ? undefined : Promise.reject(error),
  );
  return await complete(query, { jobId, record, job }, lookupOptions);
}

/** Resolves to the newest record of an id that only a result or a dead letter still names. */
async function lastRecordOf(
  query: JobQuery,
  name: JobIdentifier,
  { withResult }: LookupOptions,
): Promise<JobRecord | undefined> {
  const { jobId, topic } = name;
  const ofResult = withResult ? await recordOfLastResult(query, topic, jobId) : undefined;
  const ofLetter = (await findLetter(query, name, undefined))?.job;
  // Offsets say nothing here, because the topic may have been restored or recreated in between.
  const [named] = [ofResult, ofLetter]
    .flatMap((record) => record ?? [])
    .sort((a, b) => b.timestamp - a.timestamp);
  if (named === undefined) {
    return undefined;
  }
  // A later job with the id may have left neither, and must not be given the earlier one's outcome.
  const search = { name: jobId, header: null, wantsLast: true, maxBytes: 0 };
  const sinceMs = Math.max(-1, named.timestamp - SKEW_MS);
  const last = await searchTopic(query, { ...search, topic, sinceMs });
  const { offset, partition, timestamp } = last ?? named;
  return { topic, partition, offset, timestamp };
}

interface Known {
  readonly jobId: string;
  readonly record: JobRecord;
  readonly job: QueueJob | undefined;
}

/** The state is read before the result, because a worker stores the result first. */
async function complete(
  query: JobQuery,
  { job, jobId, record }: Known,
  { withResult }: LookupOptions,
): Promise<JobOutcome> {
  const { offset, partition, timestamp, topic } = record;
  const { error, result } = withResult ? await findResult(query, jobId, record) : noEntries;
  const known = { jobId, record: { topic, partition, offset, timestamp }, result };
  if (job !== undefined) {
    return { ...known, status: await withError(query, job, error) };
  }
  const ended = { ...known.record, jobId, attempts: null, ...noContent };
  if (result !== undefined) {
    return { ...known, status: { ...ended, state: "done" } };
  }
  const letter = await findLetter(query, { topic, jobId }, record);
  // The replay of a job with an id has that id too, and may have succeeded.
  const isFailed = letter && (jobId === jobIdAt(record) || (await isOpen(query, letter)));
  const position = jobId === jobIdAt(record) ? undefined : record;
  return { ...known, status: isFailed ? letter.job : unknownAt(topic, position) };
}

const noEntries = { error: undefined, result: undefined };

/** Gives a failed job the error of its dead letter, if the leader has none. */
async function withError(query: JobQuery, job: QueueJob, noted?: string): Promise<QueueJob> {
  if (job.state !== "failed" || job.error !== undefined) {
    return job;
  }
  if (noted !== undefined) {
    return { ...job, error: noted };
  }
  const { error, failedAt } = (await findLetter(query, job, job))?.job ?? {};
  return error === undefined || failedAt === undefined ? job : { ...job, error, failedAt };
}
