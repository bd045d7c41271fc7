// Retries and removes the jobs of a queue, at the leaders of their partitions. A long list takes many
// requests, and each of them has the call's whole timeout.

import { type Duration, underSignal } from "@millrace/client-core";
import { MillraceError, type RequestOf } from "@millrace/protocol";
import {
  changeResults,
  jobChanges,
  LISTED_JOBS_MAX,
  parseScheduleId,
} from "@millrace/protocol/internal";
import { type AdminContext, type CallOptions, call } from "../../calls/call.js";
import { leaderOfJobs, partitionOfJobs, partitionsOfQueue } from "../queue-jobs.js";
import type {
  ChosenDelayedJob,
  ChosenJob,
  ClearQueueOptions,
  JobIdentifier,
} from "../queue-types.js";
import { ScheduledAdmin, type ScheduledRecord } from "../scheduled.js";
import { changeRecord } from "../scheduled-changes.js";
import { isUnfinished, jobsOfId } from "./find-job.js";

/** A change of one queue's jobs. */
export interface JobChange {
  readonly newContext: () => AdminContext;
  readonly groupId: string;
  readonly change: keyof typeof jobChanges;
}

/** This many delayed jobs are cancelled at once. */
const CANCELLED_MAX = 200;
/** The pause before another look for a job whose delivery has begun. */
const DELIVERY_MS = 20;

/** Resolves to the number of the jobs that have changed. */
export async function changeJobs(
  jobChange: JobChange,
  jobs: readonly (ChosenJob | ChosenDelayedJob)[],
  options: CallOptions<Duration>,
): Promise<number> {
  const stored = jobs.filter((job) => "offset" in job);
  const delayed = jobs.filter((job): job is ChosenDelayedJob => !("offset" in job));
  // A list with a mistake is refused before any of its jobs has changed.
  if (jobs.length > 1) {
    await checkPartitions(jobChange.newContext, stored, options);
  }
  // The schedule knows no queues, so it would not notice a misspelt name or another queue's topic.
  for (const topic of new Set(delayed.map((job) => job.topic))) {
    await partitionsOfQueue(jobChange.newContext(), jobChange.groupId, { ...options, topic });
  }
  const eachOnce = [...new Map(delayed.map((job) => [`${job.id} ${job.topic}`, job])).values()];
  const delayedCount = await changeAllDelayed(jobChange, eachOnce, options);
  return delayedCount + (await changeStored(jobChange, stored, options));
}

/** @throws MillraceError `UNKNOWN_TOPIC_OR_PARTITION` if a job's partition does not exist */
async function checkPartitions(
  newContext: JobChange["newContext"],
  jobs: readonly ChosenJob[],
  options: CallOptions<Duration>,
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

/** Changes jobs that are in their topic, and resolves to the number of those that have changed. */
async function changeStored(
  { change, groupId, newContext }: JobChange,
  jobs: readonly ChosenJob[],
  options: CallOptions<Duration>,
): Promise<number> {
  const byPartition = new Map<string, Map<number, ChosenJob>>();
  for (const job of jobs) {
    const key = `${job.partition} ${job.topic}`;
    byPartition.set(key, (byPartition.get(key) ?? new Map()).set(job.offset, job));
  }
  let count = 0;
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
      count += body.results.filter(isChanged).length;
    }
  }
  return count;
}

/** Changes every unfinished job of an id, delayed or not. Resolves to whether it has changed any. */
export async function changeJobsOfId(
  jobChange: JobChange,
  name: JobIdentifier,
  options: CallOptions<Duration>,
): Promise<boolean> {
  const { groupId, newContext } = jobChange;
  const { client, timeoutMs } = newContext();
  const { clock } = client.runtime;
  const giveUpAtMs = clock.monotonicMs() + timeoutMs;
  let isChanged = false;
  for (;;) {
    const { delayed, jobs } = await jobsOfId(
      { context: newContext(), groupId, options },
      name,
      true,
    );
    const record = delayed && { topic: name.topic, id: delayed.scheduledId };
    const isDelayedChanged =
      record !== undefined && (await changeDelayed(jobChange, record, options));
    const count = await changeStored(jobChange, jobs.filter(isUnfinished), options);
    isChanged ||= isDelayedChanged || count > 0;
    if (record === undefined || isDelayedChanged) {
      return isChanged;
    }
    if (clock.monotonicMs() >= giveUpAtMs) {
      const message = `job ${JSON.stringify(name.jobId)} is being delivered to topic ${name.topic}, and has not arrived; try again`;
      throw new MillraceError("REQUEST_TIMED_OUT", message);
    }
    // The job is on its way to the topic, where the next round finds it.
    await underSignal(clock.sleep(DELIVERY_MS), options.signal);
  }
}

/** Removes a delayed job, or makes it due. Resolves to false if its delivery has begun. */
async function changeDelayed(
  { change, newContext }: JobChange,
  { id, topic }: ChosenDelayedJob,
  options: CallOptions<Duration>,
): Promise<boolean> {
  const record = parseScheduleId(id);
  const effect =
    change === "remove" ? { time: null, isRemoval: true } : { time: { isDelay: true, timeMs: 0 } };
  return (
    record !== undefined &&
    (await changeRecord(newContext(), { record, topic, ...effect }, options))
  );
}

/** Resolves to the number of the jobs that have changed. */
async function changeAllDelayed(
  jobChange: JobChange,
  jobs: readonly ChosenDelayedJob[],
  options: CallOptions<Duration>,
): Promise<number> {
  let count = 0;
  for (let at = 0; at < jobs.length; at += CANCELLED_MAX) {
    const part = jobs.slice(at, at + CANCELLED_MAX);
    const results = await Promise.all(part.map((job) => changeDelayed(jobChange, job, options)));
    count += results.filter(Boolean).length;
  }
  return count;
}

/** Changes all jobs in the states, and resolves to their number. */
export async function sweepJobs(
  jobChange: JobChange,
  { states = ["waiting", "retrying"], topic, ...options }: ClearQueueOptions<Duration>,
): Promise<number> {
  const { change, groupId, newContext } = jobChange;
  const partitions = await partitionsOfQueue(newContext(), groupId, { ...options, topic });
  const chosen = { waiting: states.includes("waiting"), retrying: states.includes("retrying") };
  const topics = new Map(partitions.map((position) => [position.topic, position]));
  const hasSeveralSteps = states.includes("delayed") || topics.size > 1;
  if (hasSeveralSteps && (chosen.waiting || chosen.retrying)) {
    await Promise.all(
      Array.from(topics.values(), (it) => demandChangeable(jobChange, it, options)),
    );
  }
  let count = 0;
  // These go first, so that a job which becomes due meanwhile is found among the waiting ones.
  for (const name of states.includes("delayed") ? topics.keys() : []) {
    count += await sweepDelayed(jobChange, name, options);
  }
  for (const position of chosen.waiting || chosen.retrying ? partitions : []) {
    const request = {
      groupId,
      partition: position.partition,
      change: jobChanges[change],
      ...chosen,
    };
    let rest: RequestOf<"sweepQueue">["rest"] = null;
    do {
      const context = newContext();
      const step: Omit<RequestOf<"sweepQueue">, "topicId"> = { ...request, rest };
      const { body } = await call(context, options, async (attempt) => {
        const { nodeId, topicId } = await leaderOfJobs(context, position, attempt);
        return context.client.request({ nodeId }, "sweepQueue", { ...step, topicId }, attempt);
      });
      count += body.count;
      rest = body.rest;
    } while (rest !== null);
  }
  return count;
}

/** A change of no jobs makes the leader check the rights and the ownership, before anything has changed. */
async function demandChangeable(
  { change, groupId, newContext }: JobChange,
  position: Pick<ChosenJob, "partition" | "topic">,
  options: CallOptions<Duration>,
): Promise<void> {
  const context = newContext();
  const request = { groupId, partition: position.partition, change: jobChanges[change], jobs: [] };
  await call(context, options, async (attempt) => {
    const { nodeId, topicId } = await leaderOfJobs(context, position, attempt);
    await context.client.request({ nodeId }, "changeQueueJobs", { ...request, topicId }, attempt);
  });
}

async function sweepDelayed(
  jobChange: JobChange,
  topic: string,
  options: CallOptions<Duration>,
): Promise<number> {
  let count = 0;
  const scheduled = new ScheduledAdmin(jobChange.newContext);
  let after: ScheduledRecord | undefined;
  do {
    const { records } = await scheduled.list({ ...options, topic, after, limit: CANCELLED_MAX });
    count += await changeAllDelayed(jobChange, records, options);
    after = records[CANCELLED_MAX - 1];
  } while (after !== undefined);
  return count;
}
