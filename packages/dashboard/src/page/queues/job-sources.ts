// The lists of jobs, by state.

import type { DeadLetterTopic, FailedRecord, ListJobsOptions, QueueJob } from "millrace";
import { admin, cluster } from "../data/cluster.js";
import { endOf, type ListPosition, listJobs } from "../data/queues.js";
import { jobIdOfLetter } from "../data/records.js";
import { shownBytes } from "../schemas/decoded-records.js";
import type { DelayedJob, FailedJob, JobSource } from "./job-pages.js";

const LIST_TIMEOUT_MS = 10_000;
const positions = new WeakMap<QueueJob, ListPosition>();

const queryOf = (groupId: string) => ({
  context: { client: cluster(), timeoutMs: LIST_TIMEOUT_MS, isIdleTimeout: false },
  groupId,
  options: {},
});

/** Reads a done job's result, which also has its attempts and times. */
export const readEnd = (
  groupId: string,
  { jobId, offset, partition, timestamp, topic }: QueueJob,
): ReturnType<typeof endOf> =>
  endOf(queryOf(groupId), { jobId, topic }, { offset, partition, timestamp, topic });

/** A list of done jobs is that of one topic. */
export const storedJobs =
  (
    groupId: string,
    state: ListJobsOptions["state"] | "done",
    topic?: string,
  ): JobSource<QueueJob> =>
  async (last, limit) => {
    const listed = await listJobs(queryOf(groupId), {
      state,
      topic,
      limit,
      after: last && positions.get(last),
    });
    return listed.map(({ position, status }) => {
      positions.set(status as QueueJob, position);
      return status as QueueJob;
    });
  };

/** Without `topic` the list has the delayed records of all topics. */
export const delayedJobs =
  (topic?: string): JobSource<DelayedJob> =>
  async (after, limit) => {
    const { records } = await admin.scheduled.list({ topic, after, limit });
    return records.map((record) => ({ ...record, state: "delayed" }));
  };

/** The newest failure comes first. */
const byFailure = ({ letter: a }: FailedJob, { letter: b }: FailedJob): number =>
  b.failedAtMs - a.failedAtMs ||
  a.record.topic.localeCompare(b.record.topic) ||
  a.record.partition - b.record.partition ||
  b.record.offset - a.record.offset;

export function failedJobOf(letter: FailedRecord): FailedJob {
  const { record } = letter;
  const [key, value] = [shownBytes(record, "key"), shownBytes(record, "value")];
  return { state: "failed", jobId: jobIdOfLetter(letter), key, value, letter };
}

export function failedJobs(
  groupId: string,
  topics: readonly DeadLetterTopic[],
): JobSource<FailedJob> {
  const jobs = topics
    .flatMap(({ open }) => open.filter(({ group }) => group === groupId))
    .map(failedJobOf)
    .sort(byFailure);
  return (after, limit) =>
    Promise.resolve(
      jobs.filter((job) => after === undefined || byFailure(after, job) < 0).slice(0, limit),
    );
}
