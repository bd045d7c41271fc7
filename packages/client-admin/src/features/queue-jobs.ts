// Lists the jobs of a queue. The leaders of their partitions know their states.

import { parseJson } from "@millrace/client-core";
import {
  delayedJobId,
  isMillraceError,
  jobIdAt,
  jobStates,
  LISTED_JOBS_MAX,
  MillraceError,
  type NodeId,
  type Offset,
  parseDelayedId,
  parseFirstRecord,
  type RequestOf,
  type ResponseOf,
  runIdOf,
} from "@millrace/protocol";
import {
  type AdminContext,
  type Attempt,
  type CallOptions,
  call,
  currentTopic,
} from "../calls/call.js";
import { describeQueue, type QueuePartition } from "../groups/queues.js";
import type {
  DelayedJob,
  JobPosition,
  JobStatus,
  ListJobsOptions,
  QueueJob,
  RetryAllOptions,
} from "./queue-types.js";

type Query = Omit<RequestOf<"listQueueJobs">, "topicId"> & { readonly topic: string };

type PartitionName = Pick<JobPosition, "partition" | "topic">;

type Defined<T> = { [Name in keyof T]: Exclude<T[Name], undefined> };

/** Leaves out the fields that a response lacks. */
export const withoutUndefined = <T extends object>(fields: T): Defined<T> =>
  Object.fromEntries(
    Object.entries(fields).filter(([, value]) => value !== undefined),
  ) as Defined<T>;

/** A worker of another library may report text that is not JSON. */
function parsedProgress(text: string): unknown {
  try {
    return parseJson(text);
  } catch {
    return text;
  }
}

const tokens = new WeakMap<QueueJob, string>();
const firstRecords = new WeakMap<QueueJob, string>();
const runs = new WeakMap<JobStatus, string>();

/** Notes the run of a job whose id a broker has checked. `listed` is the job as `jobOf` has returned it. */
export function withRunId<Job extends DelayedJob | QueueJob>(job: Job, listed?: QueueJob): Job {
  const { jobId, topic } = job;
  const scheduled = job.state === "delayed" ? parseDelayedId(job.scheduledId) : undefined;
  const token = listed ? tokens.get(listed) : scheduled && delayedJobId(scheduled);
  const first = listed && (parseFirstRecord(topic, firstRecords.get(listed)) ?? listed);
  runs.set(job, runIdOf({ topic, jobId, token, first }));
  return job;
}

/** Returns the key of the steps of a job that `findJob` has found. */
export const runOfJob = (job: JobStatus): string | undefined => runs.get(job);

export function jobOf(
  { partition, topic }: Pick<Query, "partition" | "topic">,
  listed: ResponseOf<"listQueueJobs">["jobs"][number],
): QueueJob {
  const { first, isRemoved, memberId, progress, recordId, retryAt, state, token, ...rest } = listed;
  const job: QueueJob = {
    state: isRemoved === true ? "removed" : (jobStates[state] as QueueJob["state"]),
    topic,
    partition,
    jobId: recordId ?? token ?? jobIdAt({ topic, partition, ...rest }),
    ...withoutUndefined(rest),
    ...(progress !== undefined && { progress: parsedProgress(progress) }),
    ...(recordId !== null && { recordId }),
    ...(memberId !== null && { memberId }),
    ...(retryAt !== null && { retryAt }),
  };
  if (token !== undefined) {
    tokens.set(job, token);
  }
  if (first !== undefined) {
    firstRecords.set(job, first);
  }
  return job;
}

interface JobsLeader {
  readonly nodeId: NodeId;
  readonly topicId: string;
}

/** Looks up a partition that must exist. `nodeId` is negative while it has no leader. */
export async function partitionOfJobs(
  context: AdminContext,
  { partition, topic }: Pick<JobPosition, "partition" | "topic">,
  attempt: Attempt,
): Promise<JobsLeader> {
  const { partitions, topicId } = await currentTopic(context, topic, attempt);
  const nodeId = partitions[partition]?.leaderId;
  if (nodeId === undefined) {
    const message = `topic ${topic} has no partition ${partition}`;
    throw new MillraceError("UNKNOWN_TOPIC_OR_PARTITION", message, { retriable: false });
  }
  return { nodeId, topicId };
}

/** Looks up the leader of a partition, and the id of its topic. */
export async function leaderOfJobs(
  context: AdminContext,
  { partition, topic }: Pick<JobPosition, "partition" | "topic">,
  attempt: Attempt,
): Promise<JobsLeader> {
  const leader = await partitionOfJobs(context, { partition, topic }, attempt);
  if (leader.nodeId < 0) {
    throw new MillraceError("LEADER_NOT_AVAILABLE", `${topic}-${partition} has no leader`);
  }
  return leader;
}

/** Returns the queue's partitions, or those of one topic. */
export async function partitionsOfQueue(
  context: AdminContext,
  groupId: string,
  { topic: onlyTopic, ...options }: RetryAllOptions,
): Promise<QueuePartition[]> {
  const all = await describeQueue(context, groupId, options);
  const chosen = all.filter(({ topic }) => topic === (onlyTopic ?? topic));
  if (onlyTopic !== undefined && chosen.length === 0) {
    const message = `queue ${groupId} reads no topic ${onlyTopic}`;
    throw new MillraceError("UNKNOWN_TOPIC_OR_PARTITION", message, { retriable: false });
  }
  return chosen;
}

export function askLeader(
  context: AdminContext,
  query: Query,
  options: CallOptions,
): Promise<Omit<ResponseOf<"listQueueJobs">, "jobs"> & { readonly jobs: readonly QueueJob[] }> {
  const { client } = context;
  const { topic: _topic, ...request } = query;
  return call(context, options, async (attempt) => {
    const { nodeId, topicId } = await leaderOfJobs(context, query, attempt);
    const { body } = await client.request(
      { nodeId },
      "listQueueJobs",
      { ...request, topicId },
      attempt,
    );
    return { ...body, jobs: body.jobs.map((job) => jobOf(query, job)) };
  });
}

/** Returns where a page begins in the partition; null if earlier pages have passed it. */
function startIn({ partition, topic }: PartitionName, after?: JobPosition): Offset | null {
  if (topic === after?.topic && partition === after.partition) {
    return after.offset + 1;
  }
  const isAhead =
    after === undefined ||
    (topic === after.topic ? partition > after.partition : topic > after.topic);
  return isAhead ? 0 : null;
}

export interface UnfinishedJob {
  readonly status: QueueJob;
  readonly content: ResponseOf<"findJob">["content"];
  /** The job has copied its id, and may not own it. */
  readonly isCopy: boolean;
}

/** The jobs of a defined queue wait here even if their sender had no right to create its group. */
async function partitionsOfTopic(
  context: AdminContext,
  topic: string,
  options: CallOptions,
): Promise<PartitionName[]> {
  const { partitions } = await call(context, options, (attempt) =>
    currentTopic(context, topic, attempt),
  );
  return partitions.map((_, partition) => ({ topic, partition }));
}

export async function listUnfinished(
  context: AdminContext,
  groupId: string,
  given: ListJobsOptions & { readonly limit: number },
  details: Pick<Query, "withContent" | "withCopies"> = {},
): Promise<UnfinishedJob[]> {
  const { after, limit, state, topic: onlyTopic, ...options } = given;
  const mayLackGroup = details.withCopies === true && state === "waiting" && onlyTopic === groupId;
  const chosen = await partitionsOfQueue(context, groupId, { ...options, topic: onlyTopic }).then(
    (all) => all.filter((each) => each[state === "retrying" ? "delayed" : state] > 0),
    (error: unknown) =>
      mayLackGroup && isMillraceError(error) && error.code === "GROUP_ID_NOT_FOUND"
        ? partitionsOfTopic(context, groupId, options)
        : Promise.reject(error),
  );
  const jobs: UnfinishedJob[] = [];
  for (const figures of chosen) {
    const { partition, topic } = figures;
    const query = { ...details, groupId, topic, partition, state: jobStates.indexOf(state) };
    for (let offset = startIn(figures, after); offset !== null && jobs.length < limit;) {
      const page = await askLeader(
        context,
        { ...query, offset, limit: Math.min(limit - jobs.length, LISTED_JOBS_MAX) },
        options,
      );
      const copies = new Set(page.copies);
      for (const [index, status] of page.jobs.entries()) {
        const content = page.contents?.[index] ?? undefined;
        jobs.push({ status, content, isCopy: copies.has(status.offset) });
      }
      offset = page.nextOffset;
    }
  }
  return jobs;
}
