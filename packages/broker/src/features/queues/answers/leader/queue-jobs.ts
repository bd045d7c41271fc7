// The jobs of a queue in a partition that this node leads: their states from the window, and their
// contents from the log.

import type { DecodedRecord, Offset, RequestOf, ResponseOf } from "@millrace/protocol";
import {
  asJobToken,
  countsFor,
  JOB_PREVIEW_BYTES,
  JOB_TOKEN_HEADER,
  jobStates,
  LASTING_PRODUCER_EPOCH,
  namedFirstRecord,
  priorityIn,
  RECORD_COPY_HEADER,
  RECORD_ID_BYTES_MAX,
  RECORD_ID_HEADER,
} from "@millrace/protocol";
import { Budget, type Clock, createTextDecoder, jobClock } from "@millrace/runtime";
import { BatchCursor, type OpenBatch } from "../../../../partitions/batch-cursor.js";
import type { Isolation, Partition } from "../../../../partitions/partition.js";
import type { JobNote, QueueNotes } from "../../jobs/job-notes.js";
import { endOf, firstIn, stateOf } from "../../jobs/job-states.js";
import type { QueueHolder } from "../../jobs/queue-holder.js";
import type { QueueWindow } from "../../jobs/queue-window.js";
import type { QueueBroker } from "../../services.js";
import { QueueSettings } from "../../settings/queue-settings.js";
import { caughtUp } from "../../storage/refusals.js";
import { definedState } from "./defined-state.js";
import { bytesOf, copyOf, type JobContent, LIST_BYTES, listedContentOf } from "./job-content.js";
import { jobName, visitNamed } from "./named-records.js";
import { currentState } from "./queue-figures.js";

type Page = ResponseOf<"listQueueJobs">;
type Job = Page["jobs"][number];
type Status = Pick<
  Job,
  | "attempts"
  | "memberId"
  | "retryAt"
  | "state"
  | "isRemoved"
  | "isHeldBack"
  | "startedAt"
  | "worker"
  | "waitingFor"
  | "failedTries"
  | Exclude<keyof JobNote, "steps">
>;

/** The leader's view of a queue's jobs. */
export interface QueueView {
  readonly window: QueueWindow<QueueHolder>;
  readonly notes: QueueNotes;
  readonly clock: Clock;
}

const READ_BYTES = new Budget("queue.list.read.bytes", 32 * 1024);
/** One request opens at most this many batches, which keeps its work short. */
const BATCHES_MAX = new Budget("queue.list.batches", 100);
export const DONE = jobStates.indexOf("done");
const NEVER = Number.POSITIVE_INFINITY;

const decoder = createTextDecoder();

export const inState = (name: (typeof jobStates)[number], attempts: number | null): Status => ({
  state: jobStates.indexOf(name),
  attempts,
  memberId: null,
  retryAt: null,
});

const REMOVED: Status = { ...inState("failed", null), isRemoved: true };

/** Returns undefined for a finished record whose outcome is unknown. */
export function statusOf(
  record: DecodedRecord,
  { clock, notes, window }: QueueView,
): Status | undefined {
  const end = endOf(window, record);
  if (typeof end === "string") {
    return { removed: REMOVED, done: inState("done", null), unknown: undefined }[end];
  }
  const job = window.findAnywhere(record.offset);
  if (job === undefined) {
    return inState(end ? "failed" : "waiting", end?.attempts ?? 0);
  }
  const { attempts, holder, startedAt, untilMs } = job;
  const nowMs = clock.monotonicMs();
  const state = stateOf(job, nowMs);
  const { steps, ...note } = notes.get(record.offset) ?? {};
  return {
    ...inState(state, attempts),
    ...(holder && { memberId: holder.memberId, worker: holder.worker, startedAt }),
    ...(state === "retrying" && { retryAt: Math.round(clock.nowMs() + (untilMs - nowMs)) }),
    ...note,
    waitingFor: state === "retrying" && steps?.waits.length ? steps.waits : undefined,
    failedTries: steps?.failedTries || undefined,
    isHeldBack: job.isHeldBack || undefined,
  };
}

/** Returns the ids that a job's headers claim. */
export function idsOf({ headers }: DecodedRecord): Pick<Job, "recordId" | "token"> {
  const id = headers.findLast((header) => header.key === RECORD_ID_HEADER)?.value;
  const token = headers.findLast((header) => header.key === JOB_TOKEN_HEADER)?.value;
  return {
    recordId: id ? decoder.decode(id.subarray(0, RECORD_ID_BYTES_MAX)) : null,
    token: asJobToken(token && decoder.decode(token.subarray(0, RECORD_ID_BYTES_MAX))),
  };
}

export function jobOf(record: DecodedRecord, status: Status): Job {
  const { headers, key, offset, timestamp, value } = record;
  return {
    ...status,
    offset,
    timestamp,
    ...idsOf(record),
    first: namedFirstRecord(headers),
    priority: priorityIn(headers),
    key: copyOf(key, JOB_PREVIEW_BYTES),
    value: copyOf(value, JOB_PREVIEW_BYTES),
    valueBytes: value?.length ?? 0,
  };
}

/** Collects the jobs of one response. */
class PageBuilder {
  readonly #request: RequestOf<"listQueueJobs">;
  readonly #topic: string;
  readonly #jobs: Job[] = [];
  readonly #contents: (JobContent | null)[] = [];
  readonly #copies: Offset[] = [];
  #bytes = 0;

  constructor(request: RequestOf<"listQueueJobs">, topic: string) {
    this.#request = request;
    this.#topic = topic;
  }

  get hasRoom(): boolean {
    return this.#jobs.length < this.#request.limit && this.#bytes < LIST_BYTES.limit;
  }

  add({ header }: OpenBatch, record: DecodedRecord, status: Status): void {
    const { groupId, withContent, withCopies } = this.#request;
    if (withCopies && !countsFor({ kind: "group", groupId }, record, this.#topic)) {
      return;
    }
    const job = jobOf(record, status);
    const content = withContent ? listedContentOf(record) : undefined;
    this.#jobs.push(job);
    this.#contents.push(content ?? null);
    this.#bytes += bytesOf(content);
    const isVouchedFor =
      (job.recordId !== null || header.producerEpoch === LASTING_PRODUCER_EPOCH) &&
      !record.headers.some(({ key }) => key === RECORD_COPY_HEADER);
    if ((job.recordId ?? job.token) !== undefined && !isVouchedFor) {
      this.#copies.push(job.offset);
    }
  }

  finish(nextOffset: Offset | null): Page {
    const { withContent, withCopies } = this.#request;
    return {
      jobs: this.#jobs,
      nextOffset,
      contents: withContent ? this.#contents : undefined,
      copies: withCopies ? this.#copies : undefined,
    };
  }
}

/** @throws MillraceError `GROUP_ID_NOT_FOUND`, `NOT_LEADER_OR_FOLLOWER`, ... */
export async function listJobs(
  broker: QueueBroker,
  request: RequestOf<"listQueueJobs">,
): Promise<Page> {
  const { groupId, state } = request;
  const { compute } = broker.runtime;
  const clock = jobClock(broker.runtime.clock);
  const partition = caughtUp(broker.partitions.led(request.topicId, request.partition));
  // Only `queue.jobs` asks for copies. Other lists report a missing group.
  const { defaults, window } = await (request.withCopies === true && groupId === partition.topic
    ? definedState(broker, partition)
    : currentState(broker, groupId, partition));
  if (window === undefined) {
    return { jobs: [], nextOffset: null };
  }
  const isolation = new QueueSettings(groupId, broker).isolation(defaults);
  const view = { window, notes: broker.queues.notes.of(groupId, partition), clock };
  if (request.search) {
    return await searchJobs(broker, request, { partition, view, isolation, ...request.search });
  }
  const end = Math.min(state === null ? request.offset + 1 : NEVER, partition.highWatermark);
  const seek = (from: Offset): Offset =>
    state === null ? from : firstIn(window, jobStates[state] ?? "", from, clock.monotonicMs());
  const cursor = new BatchCursor(partition, compute, READ_BYTES.limit);
  // A job of an open transaction is found by its offset, although no list has it yet.
  const read = (at: Offset): Promise<OpenBatch> =>
    (state === null && cursor.getIfStored(at, isolation)) || cursor.getAcknowledged(at, isolation);
  const page = new PageBuilder(request, partition.topic);
  let offset = seek(Math.max(request.offset, partition.logStartOffset));
  for (let count = 0; count < BATCHES_MAX.limit && offset < end && page.hasRoom; count++) {
    const batch = await read(offset);
    const batchEnd = Math.min(batch.header.lastOffset + 1, end);
    // The window may have changed during the read.
    offset = seek(offset);
    while (offset < batchEnd && page.hasRoom) {
      const record = batch.record(offset);
      const status = record && statusOf(record, view);
      if (
        record !== undefined &&
        status !== undefined &&
        status.state === (state ?? status.state)
      ) {
        page.add(batch, record, status);
      }
      offset = seek(batch.offsets[batch.indexOf(offset + 1)] ?? batchEnd);
    }
  }
  return page.finish(offset < end ? offset : null);
}

interface Search extends NonNullable<RequestOf<"listQueueJobs">["search"]> {
  readonly partition: Partition;
  readonly view: QueueView;
  readonly isolation: Isolation;
}

/** Lists the jobs with an id or a token, also replays and those older than the window of record ids. */
async function searchJobs(
  broker: QueueBroker,
  { groupId, limit, offset }: RequestOf<"listQueueJobs">,
  { finishedSince, isolation, partition, recordId, view }: Search,
): Promise<Page> {
  const { clock, window } = view;
  const withFinished = finishedSince !== null;
  const finishedFrom = Math.min(
    withFinished ? await startOfWindow(partition, finishedSince, clock.nowMs()) : NEVER,
    finishedSince === 0 ? (window.outcomes.recent?.from ?? NEVER) : NEVER,
  );
  const skip = (from: Offset): Offset =>
    Math.max(from, Math.min(finishedFrom, window.firstUnfinished(from)));
  const jobs: Job[] = [];
  const query = { partition, isolation, name: jobName(recordId), offset, skip };
  const nextOffset = await visitNamed(broker, query, (record) => {
    const status = statusOf(record, view);
    const isWanted = status !== undefined && (withFinished || status.state < DONE);
    if (isWanted && countsFor({ kind: "group", groupId }, record, partition.topic)) {
      jobs.push(jobOf(record, status));
    }
    return jobs.length === limit;
  });
  return { jobs, nextOffset };
}

/** Returns an offset before the records since a time, which a sender may have chosen freely. */
export function startOfWindow(
  { log, wholeLog }: Partition,
  sinceMs: number,
  nowMs: number,
): Promise<Offset> {
  const windowStartMs = Math.max(0, nowMs - (log.config.deduplicationWindowMs ?? 0));
  return wholeLog.searchStart(sinceMs > nowMs ? windowStartMs : Math.max(sinceMs, windowStartMs));
}
