// Retries and removes listed jobs of a queue, at the leaders of their partitions. A long list takes many
// requests, and each of them has the call's whole timeout.

import {
  changeResults,
  isMillraceError,
  jobChanges,
  LISTED_JOBS_MAX,
  MillraceError,
  parseDelayedId,
} from "@millrace/protocol";
import { type AdminContext, type CallOptions, call } from "../../calls/call.js";
import { leaderOfJobs, partitionOfJobs, partitionsOfQueue } from "../queue-jobs.js";
import type { ChosenDelayedJob, ChosenJob } from "../queue-types.js";
import { changeRecord } from "../scheduled-changes.js";

/** A change of one queue's jobs. */
export interface JobChange {
  readonly newContext: () => AdminContext;
  readonly groupId: string;
  readonly change: keyof typeof jobChanges;
  /** The number of jobs that have changed so far. */
  readonly tally: { count: number };
}

/** This many delayed jobs are cancelled at once. */
export const CANCELLED_MAX = 200;

/** Resolves to the number of jobs that the work has changed. If it fails half way, its error has that number. */
export async function countChanges(
  { change, tally }: JobChange,
  work: Promise<void>,
): Promise<number> {
  try {
    await work;
    return tally.count;
  } catch (cause) {
    if (tally.count === 0 || !isMillraceError(cause)) {
      throw cause;
    }
    const { code, details, fatal, reason, retriable } = cause;
    const verb = change === "remove" ? "removed" : "retried";
    const message = `the call has ${verb} at least ${tally.count} of the jobs, and can be repeated for the rest: ${reason}`;
    throw new MillraceError(code, message, {
      cause,
      fatal,
      retriable,
      details: { ...details, changed: tally.count },
    });
  }
}

export async function changeJobs(
  jobChange: JobChange,
  jobs: readonly (ChosenJob | ChosenDelayedJob)[],
  options: CallOptions,
): Promise<void> {
  const stored = jobs.filter((job) => "offset" in job);
  const delayed = jobs.filter((job): job is ChosenDelayedJob => !("offset" in job));
  // A list with a mistake is refused before any of its jobs has changed.
  if (jobs.length > 1) {
    await checkPartitions(jobChange.newContext, stored, options);
  }
  // The delay log knows no queues, so it would not notice a misspelt name or another queue's topic.
  for (const topic of new Set(delayed.map((job) => job.topic))) {
    await partitionsOfQueue(jobChange.newContext(), jobChange.groupId, { ...options, topic });
  }
  const byTopic = new Map(stored.map((job) => [job.topic, job]));
  for (const job of delayed.length > 0 || byTopic.size > 1 ? byTopic.values() : []) {
    await demandChangeable(jobChange, job, options);
  }
  const eachOnce = [...new Map(delayed.map((job) => [`${job.id} ${job.topic}`, job])).values()];
  await changeAllDelayed(jobChange, eachOnce, options);
  await changeStored(jobChange, stored, options);
}

/** @throws MillraceError `UNKNOWN_TOPIC_OR_PARTITION` if a job's partition does not exist */
async function checkPartitions(
  newContext: JobChange["newContext"],
  jobs: readonly ChosenJob[],
  options: CallOptions,
): Promise<void> {
  const highest = new Map<string, number>();
  for (const { partition, topic } of jobs) {
    highest.set(topic, Math.max(partition, highest.get(topic) ?? 0));
  }
  for (const [topic, partition] of highest) {
    const context = newContext();
    await call(context, options, (attempt) =>
      partitionOfJobs(context, { partition, topic }, attempt),
    );
  }
}

/** Changes jobs that are in their topic. */
export async function changeStored(
  { change, groupId, newContext, tally }: JobChange,
  jobs: readonly ChosenJob[],
  options: CallOptions,
): Promise<void> {
  const byPartition = new Map<string, Map<number, ChosenJob>>();
  for (const job of jobs) {
    const key = `${job.partition} ${job.topic}`;
    byPartition.set(key, (byPartition.get(key) ?? new Map()).set(job.offset, job));
  }
  for (const byOffset of byPartition.values()) {
    const all = [...byOffset.values()];
    for (let at = 0; at < all.length; at += LISTED_JOBS_MAX) {
      const position = all[at] as ChosenJob;
      const request = {
        groupId,
        partition: position.partition,
        change: jobChanges[change],
        jobs: all
          .slice(at, at + LISTED_JOBS_MAX)
          .map(({ offset, timestamp = null }) => ({ offset, timestamp })),
      };
      const context = newContext();
      let sentCount = 0;
      const { body } = await call(context, options, async (attempt) => {
        const { nodeId, topicId } = await leaderOfJobs(context, position, attempt);
        sentCount += 1;
        return context.client.request(
          { nodeId },
          "changeQueueJobs",
          { ...request, topicId },
          attempt,
        );
      });
      // A request whose response was lost may have removed them.
      const isChanged = (result: number): boolean =>
        result === changeResults.changed ||
        (result === changeResults.removedBefore && sentCount > 1);
      tally.count += body.results.filter(isChanged).length;
    }
  }
}

/** Removes a delayed job, or makes it due. Resolves to false if its delivery has begun. */
export async function changeDelayed(
  { change, newContext, tally }: JobChange,
  { id, topic }: ChosenDelayedJob,
  options: CallOptions,
): Promise<boolean> {
  const record = parseDelayedId(id);
  const effect =
    change === "remove" ? { time: null, isRemoval: true } : { time: { isDelay: true, timeMs: 0 } };
  const isChanged =
    record !== undefined &&
    (await changeRecord(newContext(), { record, topic, ...effect }, options));
  tally.count += Number(isChanged);
  return isChanged;
}

export async function changeAllDelayed(
  jobChange: JobChange,
  jobs: readonly ChosenDelayedJob[],
  options: CallOptions,
): Promise<void> {
  for (let at = 0; at < jobs.length; at += CANCELLED_MAX) {
    const part = jobs.slice(at, at + CANCELLED_MAX);
    const changes = part.map((job) => changeDelayed(jobChange, job, options));
    // After a failure, the tally must still have the other changes.
    await Promise.allSettled(changes);
    await Promise.all(changes);
  }
}

/** A change of no jobs makes the leader check the rights and the ownership, before anything has changed. */
export async function demandChangeable(
  { change, groupId, newContext }: JobChange,
  position: Pick<ChosenJob, "partition" | "topic">,
  options: CallOptions,
): Promise<void> {
  const context = newContext();
  const request = { groupId, partition: position.partition, change: jobChanges[change], jobs: [] };
  await call(context, options, async (attempt) => {
    const { nodeId, topicId } = await leaderOfJobs(context, position, attempt);
    await context.client.request({ nodeId }, "changeQueueJobs", { ...request, topicId }, attempt);
  });
}
