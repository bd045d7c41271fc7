// What the relay asks and changes about the jobs of its rows. A row may come late or again, when its id has other jobs.

import { type ClusterClient, whenTransactionsEnded } from "@millrace/client-core";
import {
  firstRecordIn,
  isMillraceError,
  parseDelayedJobId,
  parseJobRecord,
  type RecordHeader,
  SEND_TIME_HEADER,
  sendIdIn,
  sendIdText,
} from "@millrace/protocol";
import { defineQueue, type Millrace } from "millrace";
import { Client, type JobsOfId, type KnownJob, Queue } from "millrace/internal";
import type { FollowRow } from "./follow-rows.js";
import type { OutgoingRow } from "./outbox-row.js";

/** The round's transaction stays open meanwhile, so an outage must end it. */
const CALLS_MS = 20_000;
const ROW_ID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/;

const isUnfinished = ({ state }: KnownJob): boolean =>
  state !== "done" && state !== "failed" && state !== "removed";

/** A queue that is missing has no jobs. */
export const isMissingQueue = (error: unknown): boolean =>
  isMillraceError(error) &&
  ["GROUP_ID_NOT_FOUND", "UNKNOWN_TOPIC_OR_PARTITION"].includes(error.code);

function wasAddedBefore(row: FollowRow, job: KnownJob, headers: readonly RecordHeader[]): boolean {
  const { jobId, topic } = row;
  const created = headers.findLast(({ key }) => key === SEND_TIME_HEADER)?.value;
  if (created) {
    return Number(Buffer.from(created).toString()) <= Number(row.created);
  }
  if (parseJobRecord(topic, jobId) ?? parseDelayedJobId(jobId)) {
    return true;
  }
  if (job.state === "delayed") {
    // The delay log does not tell when it has got a job. A row's id is never reused.
    return !row.isResent || ROW_ID.test(jobId);
  }
  // Without its time, a row's job has the row's id, or has come from a relay that knew no such calls.
  const isOfRow = ROW_ID.test(sendIdIn(headers, topic)?.replace(/^\w+:/, "") ?? "");
  return isOfRow || (firstRecordIn(headers, topic) ?? job).timestamp <= row.at;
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
    for await (const job of jobs.all(this.#options)) {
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
    const jobs = await this.#jobsOf(row);
    if (row.note === undefined) {
      await this.#remove(row, jobs);
      return undefined;
    }
    for await (const job of jobs.all(this.#options)) {
      if (await this.#precedes(row, jobs, job)) {
        return await jobs.notify(job, row.note, this.#options);
      }
    }
    return "no job with its id was added before it";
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
