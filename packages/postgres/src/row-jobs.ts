// Finds, notifies and removes the jobs of the relay's rows. A row may come late or again, when its id has other jobs.

import { type ClusterClient, whenTransactionsEnded } from "@millrace/client-core";
import {
  firstRecordIn,
  isMillraceError,
  parseDelayedJobId,
  parseJobRecord,
  type RecordHeader,
  sendIdIn,
  sendIdText,
  sendTimeIn,
} from "@millrace/protocol";
import { defineQueue, type Millrace } from "millrace";
import { Client, type JobsOfId, type KnownJob, Queue } from "millrace/internal";
import type { FollowRow } from "./follow-rows.js";
import type { OutgoingRow } from "./outbox-row.js";

/** The round's transaction stays open meanwhile, so an outage must end it. */
const CALLS_MS = 20_000;
/** A job is not older than its row, unless the clocks of the relay and the database differ. */
const CLOCK_SKEW_MS = 600_000;
const ROW_ID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/;

const isUnfinished = ({ state }: KnownJob): boolean =>
  state !== "done" && state !== "failed" && state !== "removed";

/** A topic that is missing has no jobs. A missing group says nothing about them. */
export const isMissingTopic = (error: unknown): boolean =>
  isMillraceError(error) && error.code === "UNKNOWN_TOPIC_OR_PARTITION";

export const isMissingGroup = (error: unknown): boolean =>
  isMillraceError(error) && error.code === "GROUP_ID_NOT_FOUND";

function wasAddedBefore(row: FollowRow, job: KnownJob, headers: readonly RecordHeader[]): boolean {
  const { jobId, topic } = row;
  const isOfRow = ROW_ID.test(sendIdIn(headers, topic)?.replace(/^\w+:/, "") ?? "");
  const sentAt = job.sentAt ?? sendTimeIn(headers);
  if (sentAt !== undefined) {
    return sentAt <= (isOfRow ? Number(row.created) : 1_000 * row.at);
  }
  // Without its time, a row's job has the row's id, or has come from a relay that knew no such calls.
  if (isOfRow || (parseJobRecord(topic, jobId) ?? parseDelayedJobId(jobId))) {
    return true;
  }
  // A delayed job without its time has its row's id, or has not come from this release's `add`.
  return job.state === "delayed"
    ? !row.isResent || ROW_ID.test(jobId)
    : (firstRecordIn(headers, topic) ?? job).timestamp <= row.at;
}

/** The calls of one part of a round, which share a deadline. */
export class RowJobs {
  readonly #client: Millrace;
  readonly #cluster: ClusterClient;
  readonly #options = { signal: AbortSignal.timeout(CALLS_MS) };
  readonly #readable = new Map<string, Promise<void>>();

  constructor(client: Millrace) {
    this.#client = client;
    this.#cluster = Client.clusterOf(client);
  }

  /** Yields those of one job id's rows whose job the queue still has from an earlier send. */
  async *present(rows: readonly OutgoingRow[]): AsyncGenerator<OutgoingRow> {
    const { id, queue = {}, record } = rows[0] as OutgoingRow;
    const { recordId = id, topic } = record;
    const jobs = await this.#jobsOf({ topic, jobId: recordId, queue });
    const left = new Map(rows.map((row) => [sendIdText(topic, row.id), row]));
    const sinceMs = Math.min(...rows.map(({ created }) => Number(created))) / 1_000 - CLOCK_SKEW_MS;
    for await (const job of jobs.all(this.#options, sinceMs)) {
      // A row's own id names no other job.
      const sendId =
        recordId === id
          ? sendIdText(topic, id)
          : sendIdIn(await jobs.headersOf(job, this.#options), topic);
      if (sendId !== undefined && left.has(sendId)) {
        yield left.get(sendId) as OutgoingRow;
        left.delete(sendId);
      }
      if (left.size === 0) {
        return;
      }
    }
  }

  /** Makes the row's call. Resolves to why its job cannot get a notification, or to undefined. */
  async follow(row: FollowRow): Promise<string | undefined> {
    let jobs: JobsOfId;
    try {
      jobs = await this.#jobsOf(row);
    } catch (error) {
      if (!isMissingTopic(error)) {
        throw error;
      }
      return row.note && !row.isResent ? "its queue is missing" : undefined;
    }
    return await this.#call(row, jobs).catch(async (error: unknown) => {
      if (!isMissingGroup(error)) {
        throw error;
      }
      // The job's sender had no right to create the group, and no worker has started.
      await Queue.create(this.#client.queue(defineQueue(row.topic, row.queue)));
      return await this.#call(row, jobs);
    });
  }

  /** A resent notification is expected to find its job ended or gone. */
  async #call(row: FollowRow, jobs: JobsOfId): Promise<string | undefined> {
    if (row.note === undefined) {
      await this.#remove(row, jobs);
      return undefined;
    }
    for await (const job of jobs.all(this.#options)) {
      if (await this.#precedes(row, jobs, job)) {
        const refusal = await jobs.notify(job, { ...row.note, calledAt: row.at }, this.#options);
        return row.isResent && !isUnfinished(job) ? undefined : refusal;
      }
    }
    return row.isResent ? undefined : "no job with its id was added before it";
  }

  /** A delayed job can reach its topic meanwhile, so each removal is followed by a new look. */
  async #remove(row: FollowRow, jobs: JobsOfId): Promise<void> {
    let isFirst = true;
    for await (const job of jobs.all(this.#options)) {
      if (isFirst && !isUnfinished(job)) {
        return;
      }
      isFirst = false;
      if (isUnfinished(job) && (await this.#precedes(row, jobs, job))) {
        await jobs.remove(job, this.#options);
        return await this.#remove(row, jobs);
      }
    }
  }

  async #precedes(row: FollowRow, jobs: JobsOfId, job: KnownJob): Promise<boolean> {
    return wasAddedBefore(row, job, await jobs.headersOf(job, this.#options));
  }

  /** A look-up misses the jobs that a transaction has added, until all earlier transactions have ended. */
  async #jobsOf({
    jobId,
    queue,
    topic,
  }: Pick<FollowRow, "jobId" | "queue" | "topic">): Promise<JobsOfId> {
    const limits = { ...this.#options, timeoutMs: CALLS_MS };
    const readable =
      this.#readable.get(topic) ?? whenTransactionsEnded(this.#cluster, topic, limits);
    this.#readable.set(topic, readable);
    await readable;
    return Queue.jobsOfId(this.#client.queue(defineQueue(topic, queue)), jobId);
  }
}
