// The lists of jobs, by state.

import type { DeadLetterTopic, FailedRecord, ListJobsOptions, QueueJob } from "millrace";
import { admin } from "../data/cluster.js";
import { jobIdOfLetter } from "../data/records.js";
import { shownBytes } from "../schemas/decoded-records.js";
import type { DeadJob, DelayedJob, JobSource } from "./job-pages.js";

export const storedJobs =
  (groupId: string, state: ListJobsOptions["state"]): JobSource<QueueJob> =>
  (after, limit) =>
    admin.queues.jobs(groupId, { state, after, limit });

/** Without `topic` the list has the delayed records of all topics. */
export const delayedJobs =
  (topic?: string): JobSource<DelayedJob> =>
  async (after, limit) => {
    const { records } = await admin.scheduled.list({ topic, after, limit });
    return records.map((record) => ({ ...record, state: "delayed" }));
  };

/** The newest failure comes first. */
const byFailure = ({ letter: a }: DeadJob, { letter: b }: DeadJob): number =>
  b.failedAtMs - a.failedAtMs ||
  a.record.topic.localeCompare(b.record.topic) ||
  a.record.partition - b.record.partition ||
  b.record.offset - a.record.offset;

export function deadJobOf(letter: FailedRecord): DeadJob {
  const { record } = letter;
  const [key, value] = [shownBytes(record, "key"), shownBytes(record, "value")];
  return { state: "dead", jobId: jobIdOfLetter(letter), key, value, letter };
}

export function deadJobs(groupId: string, topics: readonly DeadLetterTopic[]): JobSource<DeadJob> {
  const jobs = topics
    .flatMap(({ open }) => open.filter(({ group }) => group === groupId))
    .map(deadJobOf)
    .sort(byFailure);
  return (after, limit) =>
    Promise.resolve(
      jobs.filter((job) => after === undefined || byFailure(after, job) < 0).slice(0, limit),
    );
}
