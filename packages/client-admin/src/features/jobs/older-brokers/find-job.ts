// Finds the jobs that have an id, in the schedule and in the queue's topic. Several can share one: a
// debounce replaces only a delayed job, and a replayed dead letter keeps its id.

import { isMillraceError, type Offset } from "@millrace/protocol";
import {
  delayedJobId,
  type JobRecord,
  LISTED_JOBS_MAX,
  parseDelayedJobId,
  parseJobRecord,
  parseScheduleId,
  type ScheduleId,
} from "@millrace/protocol/internal";
import { call, knownTopic } from "../../../calls/call.js";
import { findRecord } from "../../../topics/find-record.js";
import { askLeader, tokenOfJob } from "../../queue-jobs.js";
import type {
  DelayedJob,
  JobIdentifier,
  JobName,
  JobPosition,
  QueueJob,
} from "../../queue-types.js";
import { findScheduled, type ScheduledRecord, type ScheduledState } from "../../scheduled.js";
import type { JobQuery } from "../job-query.js";

export interface JobsOfId {
  /** The name under which the jobs' results and dead letters are found. */
  readonly jobId: string;
  /** The job that waits in the schedule. It is newer than all others. */
  readonly delayed?: DelayedJob | undefined;
  /** When the id's newest job was removed while it was delayed; undefined if it was not. */
  readonly removedAt?: number | undefined;
  /** The jobs whose states the leaders know, newest first. */
  readonly jobs: readonly QueueJob[];
  /** The id's record, if it is known although its state is not. */
  readonly forgotten?: JobRecord | undefined;
}

/** The clocks of senders, workers and brokers are taken to agree within this time. */
export const SKEW_MS = 600_000;

const olderClusters = new WeakSet<object>();

/** Whether the client has had to look for a job this way. */
export const hasMetOlderBrokers = (client: object): boolean => olderClusters.has(client);

type Named = Exclude<JobName, JobPosition> | JobIdentifier;

export const isUnfinished = ({ state }: { readonly state: string }): boolean =>
  state === "waiting" || state === "running" || state === "retrying";

/** Returns the job at a position, unless another record has its offset by now. */
export async function jobAt(
  { context, groupId, options }: JobQuery,
  { offset, partition, timestamp, topic }: JobPosition & Partial<JobRecord>,
): Promise<QueueJob | undefined> {
  const query = { groupId, topic, partition, offset, state: null, limit: 1 };
  const [job] = (await askLeader(context, query, options)).jobs;
  return job?.timestamp === (timestamp ?? job?.timestamp) ? job : undefined;
}

/**
 * Resolves to the jobs with an id. A sender may choose an id that looks like a generated one, such
 * as the `jobId` of another queue's job, so every id is also tried as a record id.
 * @param wantsAll searches for further unfinished jobs even if the newest is unfinished
 */
export async function jobsOfId(query: JobQuery, name: Named, wantsAll = false): Promise<JobsOfId> {
  const { topic } = name;
  olderClusters.add(query.context.client);
  if ("recordId" in name) {
    return await byRecordId(query, { topic, jobId: name.recordId }, wantsAll);
  }
  const generated = await byGeneratedId(query, name);
  if (generated !== undefined && hasAny(generated)) {
    return generated;
  }
  const own = await byRecordId(query, name, wantsAll);
  return hasAny(own) || own.forgotten !== undefined ? own : (generated ?? own);
}

const hasAny = ({ delayed, jobs, removedAt }: JobsOfId): boolean =>
  delayed !== undefined || removedAt !== undefined || jobs.length > 0;

interface Id {
  readonly topic: string;
  readonly jobId: string;
}

async function byGeneratedId(query: JobQuery, { jobId, topic }: Id): Promise<JobsOfId | undefined> {
  const record = parseJobRecord(topic, jobId);
  if (record !== undefined) {
    const { context, options } = query;
    const { partitions } = await call(context, options, async (attempt) => {
      const known = await knownTopic(context, topic, attempt);
      if (record.partition >= known.partitions.length) {
        await attempt.lookUp(context.client.metadata.refresh([topic], attempt));
      }
      return await knownTopic(context, topic, attempt);
    });
    // A recreated topic may have fewer partitions.
    const job = record.partition < partitions.length ? await jobAt(query, record) : undefined;
    return job === undefined ? { jobId, jobs: [], forgotten: record } : { jobId, jobs: [job] };
  }
  const id = parseDelayedJobId(jobId) ?? parseScheduleId(jobId);
  return id?.token ? await byToken(query, topic, id) : undefined;
}

async function byToken(query: JobQuery, topic: string, id: ScheduleId): Promise<JobsOfId> {
  const token = delayedJobId(id);
  // A record moves from the schedule to its topic, so this order cannot miss it.
  const { record, removedAt } = await findScheduled(query.context, { topic, id }, query.options);
  if (record !== undefined) {
    const delayed = delayedJobOf(record, token);
    return { jobId: delayed.jobId, delayed, jobs: [] };
  }
  const jobs = await search(query, { topic, name: token, finishedSince: 0 });
  const isRemoved = removedAt > 0 && jobs.length === 0;
  return { jobId: jobs[0]?.jobId ?? token, jobs, removedAt: isRemoved ? removedAt : undefined };
}

async function byRecordId(
  query: JobQuery,
  { jobId, topic }: Id,
  wantsAll: boolean,
): Promise<JobsOfId> {
  const { context, options } = query;
  const scheduled = await findScheduled(context, { topic, id: jobId }, options);
  const stored = await findRecord(context, { topic, recordId: jobId }, options);
  const indexed = stored && (await jobAt(query, { topic, ...stored }));
  // The index lacks old jobs and replays. Only a job that did not succeed can have a replay.
  const finishedSince = indexed?.state === "done" ? null : (stored?.timestamp ?? 0);
  const isEnough = !wantsAll && indexed !== undefined && isUnfinished(indexed);
  const found = isEnough ? [] : await search(query, { topic, name: jobId, finishedSince });
  // The search may show the indexed job in a later state. An older broker ignores the search.
  const others = found.filter((job) => job.recordId === jobId);
  const isListed = others.some(
    (job) => job.offset === stored?.offset && job.partition === stored.partition,
  );
  const jobs = newestFirst(indexed === undefined || isListed ? others : [indexed, ...others]);
  const [newest] = jobs;
  const isForgotten = stored !== undefined && (newest === undefined || byAge(stored, newest) < 0);
  const last = isForgotten ? stored : newest;
  const newestMs = last?.timestamp ?? -1;
  const { record } = scheduled;
  return {
    jobId,
    delayed:
      record && !hasArrived(scheduled, jobs, newestMs) ? delayedJobOf(record, jobId) : undefined,
    removedAt: isLastRemoval(scheduled, jobs, last) ? scheduled.removedAt : undefined,
    jobs,
    forgotten: isForgotten ? { topic, ...stored } : undefined,
  };
}

/** A record that is being delivered is in both places. Without a token, only the times tell. */
const hasArrived = (
  { jobToken, record }: ScheduledState,
  jobs: readonly QueueJob[],
  newestMs: number,
): boolean =>
  jobToken === ""
    ? newestMs >= (record?.deliverAt ?? 0)
    : jobs.some((job) => tokenOfJob(job) === jobToken);

/**
 * Whether the removal of a delayed job came after all these jobs. Within a partition the offsets
 * decide. Otherwise only times can: a job that was not delayed has its sender's, which may be behind the
 * broker's, and an id is often added again right after its removal.
 */
function isLastRemoval(
  { removedAt, topicEnds = [] }: ScheduledState,
  jobs: readonly QueueJob[],
  last: Position | undefined,
): boolean {
  if (jobs.some(isUnfinished)) {
    return false;
  }
  const end = topicEnds[last?.partition ?? -1] ?? -1;
  if (last !== undefined && end >= 0) {
    return last.offset < end;
  }
  const [newest] = jobs;
  const hasBrokersTime = newest !== undefined && tokenOfJob(newest) !== undefined;
  return removedAt > Math.max(0, (last?.timestamp ?? -1) + (hasBrokersTime ? 0 : SKEW_MS));
}

function delayedJobOf(record: ScheduledRecord, jobId: string): DelayedJob {
  const { deliverAt, id: scheduledId, partition, recordId = "", topic } = record;
  const position = { topic, partition, offset: null };
  const ids = { jobId: recordId || jobId, recordId, scheduledId };
  return { state: "delayed", attempts: 0, ...position, ...ids, deliverAt };
}

type Position = Omit<JobRecord, "topic">;

/** Sorts the newer record first. Senders' clocks differ, so within a partition the offset decides. */
const byAge = (one: Position, other: Position): number =>
  one.partition === other.partition ? other.offset - one.offset : other.timestamp - one.timestamp;

export const newestFirst = <T extends Position>(list: readonly T[]): T[] => list.toSorted(byAge);

interface Search {
  readonly topic: string;
  readonly name: string;
  /** Null: only unfinished jobs. 0: also all that ended in the last hour. */
  readonly finishedSince: number | null;
}

/** Resolves to the jobs that the leaders find in their logs, newest first. */
async function search(
  { context, groupId, options }: JobQuery,
  { finishedSince, name, topic }: Search,
): Promise<QueueJob[]> {
  const wanted = { recordId: name, finishedSince };
  const searchIn = async (partition: number): Promise<QueueJob[]> => {
    const query = {
      groupId,
      topic,
      partition,
      state: null,
      limit: LISTED_JOBS_MAX,
      search: wanted,
    };
    const jobs: QueueJob[] = [];
    for (let offset: Offset | null = 0; offset !== null; ) {
      const page = await askLeader(context, { ...query, offset }, options);
      jobs.push(...page.jobs);
      offset = page.nextOffset;
    }
    return jobs;
  };
  try {
    // A replay without a key goes to any partition.
    const { partitions } = await call(context, options, (attempt) =>
      knownTopic(context, topic, attempt),
    );
    const found = await Promise.all(partitions.map(({ partition }) => searchIn(partition)));
    return newestFirst(found.flat());
  } catch (error) {
    // A queue that has had no worker has no jobs.
    if (isMillraceError(error) && error.code === "GROUP_ID_NOT_FOUND") {
      return [];
    }
    throw error;
  }
}
