// The lists of jobs, by state.

import type { QueueJob, ScheduledRecord } from "millrace";
import type { Runs } from "millrace/internal";
import { admin } from "../data/cluster.js";
import {
  endOf,
  findScheduled,
  type JobList,
  listJobs,
  mapBounded,
  queryOf,
  shownStateOf,
} from "../data/queues.js";
import { delayedJobId, parseDelayedId } from "../data/shared.js";
import { findRecord } from "../records/find-record.js";
import { decodedParts } from "../schemas/decoded-records.js";
import type { DelayedJob, JobSource, StoredJob } from "./job-pages.js";

/** Reads a done job's result, which also has its attempts and times. */
export const readEnd = (
  groupId: string,
  { jobId, offset, partition, timestamp, topic }: QueueJob,
): ReturnType<typeof endOf> =>
  endOf(queryOf(groupId), { jobId, topic }, { offset, partition, timestamp, topic });

/** A list of done or failed jobs is that of one topic. */
export const storedJobs = (
  groupId: string,
  state: Exclude<JobList["state"], "delayed">,
  topic?: string,
): JobSource<StoredJob> => ({
  async list(last, { signal, ...options }) {
    const listed = await listJobs(queryOf(groupId, signal), {
      ...options,
      state,
      topic,
      after: last?.position,
    });
    return listed.map(({ content, position, status }) => ({
      ...(status as QueueJob),
      ...(content && { value: content.value }),
      position,
    }));
  },
  async complete(job) {
    const found = await findRecord(job.topic, job.partition, job.offset);
    return "record" in found ? { ...job, key: found.record.key, value: found.record.value } : job;
  },
  decode: decodedParts,
});

/** The brokers have one list for both states. */
export function postponedJobs(
  groupId: string,
  state: "retrying" | "suspended",
  runs: Runs | undefined,
): JobSource<StoredJob> {
  const source = storedJobs(groupId, "retrying");
  return {
    ...source,
    list: async (...range) =>
      mapBounded(await source.list(...range), async (job) => (await runs?.withWaits(job)) ?? job),
    includes: (job) => shownStateOf(job) === state,
  };
}

function delayedJobOf(record: ScheduledRecord): DelayedJob {
  const id = parseDelayedId(record.id);
  return {
    ...record,
    state: "delayed",
    jobId: record.recordId ?? (id?.token ? delayedJobId(id) : record.id),
  };
}

/** Resolves to exactly the delayed record with this id of the broker's, with its whole value. */
export async function findDelayed(
  topic: string,
  scheduledId: string,
): Promise<DelayedJob | undefined> {
  const id = parseDelayedId(scheduledId);
  const found =
    id && (await findScheduled(queryOf("").context, { topic, id, withValue: true }, {}));
  return (
    found?.record && delayedJobOf({ ...found.record, value: found.value ?? found.record.value })
  );
}

/** Without `topics` the list has the delayed records of all topics. */
export const delayedJobs = (topics?: readonly string[]): JobSource<DelayedJob> => ({
  async list(after, { limit, signal }) {
    const topic = topics?.length === 1 ? topics[0] : undefined;
    return (await admin.scheduled.list({ topic, after, limit, signal })).records.map(delayedJobOf);
  },
  complete: async (job) => (await findDelayed(job.topic, job.id)) ?? job,
  decode: decodedParts,
  includes: ({ topic }) => topics?.includes(topic) !== false,
});
