// Collects the jobs that have an id. Several can share one: a debounce replaces only a delayed job, and
// a replayed dead letter keeps its id. A job moves from the delay log to its topic, so the delay log is
// asked first, and no job is missed.

import { textBytes } from "@millrace/client-core";
import { readOnlyReason } from "@millrace/controller";
import {
  type DelayedId,
  delayedJobId,
  parseDelayedId,
  parseDelayedJobId,
  parseJobRecord,
  partitionForKey,
  type ResponseOf,
} from "@millrace/protocol";
import { askNode, delayLogTopic, leaderOf } from "../peers/peer-requests.js";
import {
  type FoundJob,
  hasFailed,
  hasVersionAfter,
  isUnfinished,
  ownsName,
  precedesRemoval,
  type RecordPlace,
  rightfulJobs,
  withoutOutdated,
} from "./job-rules.js";
import type { QueueReader } from "./queue-reader.js";

type Scheduled = ResponseOf<"findScheduled"> & { readonly schedulePartition: number };

export type DelayedJob = NonNullable<Scheduled["record"]> &
  Pick<Scheduled, "schedulePartition" | "sentAt">;

export interface JobsOfId {
  /** The id in the form in which records carry it. */
  readonly name: string;
  /** The jobs in the topic, newest first within each partition. */
  readonly jobs: readonly FoundJob[];
  /** The job that waits in the delay log. It is newer than all others. */
  readonly delayed?: DelayedJob | undefined;
  /** The delayed job's whole value, if the query has asked for it. */
  readonly delayedValue?: Uint8Array | null | undefined;
  /** When the id's newest job was removed, if it was delayed then. */
  readonly removedAt?: number | undefined;
  /** The record that a generated id names. */
  readonly record?: RecordPlace | undefined;
}

export interface IdQuery {
  readonly jobId: string;
  /** The id is the sender's own, even if it looks like a generated one. */
  readonly isRecordId?: boolean;
  /** Any unfinished job will do, so it does not matter if another partition has no leader. */
  readonly takesAnyUnfinished?: boolean;
  /** Also finds the jobs that ended long ago. */
  readonly isThorough?: boolean;
  readonly withValue?: boolean | undefined;
}

export const hasAny = ({ delayed, jobs, removedAt }: JobsOfId): boolean =>
  delayed !== undefined || removedAt !== undefined || jobs.length > 0;

/** A sender may choose an id that looks like a generated one, so every id is also tried as a record id. */
export async function jobsOfId(reader: QueueReader, query: IdQuery): Promise<JobsOfId> {
  const { isRecordId = false, jobId } = query;
  const record = isRecordId ? undefined : parseJobRecord(reader.topicName, jobId);
  const id = isRecordId ? undefined : (parseDelayedJobId(jobId) ?? parseDelayedId(jobId));
  let generated: JobsOfId | undefined;
  if (record !== undefined) {
    const job = await reader.jobAt(record);
    const mayHaveFailed = job === undefined || job.isForgotten || hasFailed(job);
    const retries = mayHaveFailed ? await retriesOf(reader, jobId) : [];
    generated =
      retries.length > 0
        ? { name: jobId, jobs: retries }
        : { name: jobId, jobs: job ? [job] : [], record };
  } else if (id?.token) {
    generated = await byName(reader, query, id);
  }
  if (generated !== undefined && hasAny(generated)) {
    return generated;
  }
  const own = await byName(reader, query, undefined);
  return hasAny(own) ? own : (generated ?? own);
}

/** The retry of a job without an id is a replay, which carries the generated id as a copy. */
async function retriesOf(reader: QueueReader, jobId: string): Promise<FoundJob[]> {
  const named = await readAll(reader, jobId, { jobId, isThorough: true });
  const copies = named.filter(({ isCopy, job }) => isCopy && job.recordId === jobId);
  return copies.some(({ isReplay, replayOf }) => isReplay || replayOf !== undefined)
    ? rightfulJobs(copies, jobId, false)
    : [];
}

/** @param id the broker's id of a delayed job; undefined for a record id */
async function byName(
  reader: QueueReader,
  query: IdQuery,
  id: DelayedId | undefined,
  isConfirmed = false,
): Promise<JobsOfId> {
  const name = id === undefined ? query.jobId : delayedJobId(id);
  const scheduled = await findScheduled(reader, id ?? name, query);
  const { record, removedAt = 0 } = scheduled ?? {};
  const isOwn = Boolean(record) && (id === undefined || record?.token === id.token);
  const carries = ({ job }: FoundJob): boolean =>
    (id === undefined ? job.recordId : job.token) === name;
  let jobs = await readAll(reader, name, query);
  if (!jobs.every((it) => carries(it) && ownsName(it, name))) {
    const all = await readAll(reader, name, { ...query, isThorough: true });
    jobs = rightfulJobs(all.filter(carries), name, isOwn || removedAt > 0);
  }
  jobs = withoutOutdated(jobs);
  const followed = parseJobRecord(reader.topicName, scheduled?.successor?.follows ?? "");
  if (scheduled === undefined || (followed && hasVersionAfter(jobs, followed))) {
    return { name, jobs };
  }
  // A delayed record that has only copied the token may be the replay of a failure.
  const isDelayed =
    record && (isOwn ? !jobs.some((it) => isDeliveryOf(scheduled, it)) : jobs.every(hasFailed));
  if (isDelayed && id === undefined && jobs.length > 0 && !isConfirmed) {
    await dropIfDuplicate(reader, name, scheduled);
    return await byName(reader, query, id, true);
  }
  const isLastRemoval =
    removedAt > 0 && jobs.every((it) => id === undefined && precedesRemoval(it, scheduled));
  const { schedulePartition, sentAt } = scheduled;
  return {
    name,
    jobs,
    delayed: isDelayed ? { ...record, schedulePartition, sentAt } : undefined,
    delayedValue: scheduled.value,
    removedAt: isLastRemoval ? removedAt : undefined,
  };
}

/** A delayed duplicate is stored before it is checked. It will never run, so it must not hide the id's job. */
async function dropIfDuplicate(
  { broker, topic: { topicId } }: QueueReader,
  recordId: string,
  { schedulePartition: partition }: Scheduled,
): Promise<void> {
  const schedule = delayLogTopic(broker);
  if (schedule !== undefined && readOnlyReason(broker.controller.image, topicId) === undefined) {
    const request = { partition, topicId, recordIds: [recordId] };
    await askNode(broker, leaderOf(broker, schedule, partition), "confirmScheduled", request);
  }
}

/** A record that is being delivered is in both places. Its timestamp is then from the delay log's own clock. */
const isDeliveryOf = ({ jobToken, record }: Scheduled, { isDelivery, job }: FoundJob): boolean =>
  isDelivery &&
  (jobToken === ""
    ? job.timestamp >= (record?.deliverAt ?? 0)
    : parseDelayedJobId(job.token ?? "")?.token === jobToken);

async function readAll(
  reader: QueueReader,
  name: string,
  { isThorough = false, takesAnyUnfinished }: IdQuery,
): Promise<FoundJob[]> {
  const reads = reader.topic.partitions.map(({ partition }) =>
    reader.named(partition, name, isThorough),
  );
  if (takesAnyUnfinished === true) {
    const found = (await Promise.allSettled(reads)).flatMap((read) =>
      read.status === "fulfilled" ? read.value : [],
    );
    if (found.some((it) => isUnfinished(it) && ownsName(it, name))) {
      return found;
    }
  }
  return (await Promise.all(reads)).flat();
}

async function findScheduled(
  { broker, topic: { topicId } }: QueueReader,
  id: DelayedId | string,
  { withValue = false }: IdQuery,
): Promise<Scheduled | undefined> {
  const schedule = delayLogTopic(broker);
  if (schedule === undefined) {
    return undefined;
  }
  const { length } = schedule.partitions;
  const isRecordId = typeof id === "string";
  const schedulePartition = isRecordId ? partitionForKey(textBytes(id), length) : id.partition;
  if (schedulePartition >= length) {
    return undefined;
  }
  const request = { topicId, withValue, ...(isRecordId ? { recordId: id } : { recordId: "", id }) };
  const leader = leaderOf(broker, schedule, schedulePartition);
  return { ...(await askNode(broker, leader, "findScheduled", request)), schedulePartition };
}
