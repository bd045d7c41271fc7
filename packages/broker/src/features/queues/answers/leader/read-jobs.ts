// A leader's part of an answer about jobs: the jobs of its partition, by name or by offset.

import type { DecodedRecord, Offset, RequestOf, ResponseOf } from "@millrace/protocol";
import {
  contentChecksum,
  countsFor,
  followedJobIn,
  isNewVersion,
  LISTED_JOBS_MAX,
  MillraceError,
  RECORD_COPY_HEADER,
  replayGroupIn,
  replayOriginIn,
} from "@millrace/protocol";
import { jobClock } from "@millrace/runtime";
import { LASTING_PRODUCER_EPOCH } from "@millrace/storage";
import type { NativeOperation } from "../../../../handlers/base/handler.js";
import { BatchCursor, type OpenBatch } from "../../../../partitions/batch-cursor.js";
import type { Isolation, Partition } from "../../../../partitions/partition.js";
import { within } from "../../../../util/within.js";
import { hasEnded } from "../../jobs/job-states.js";
import type { QueueBroker } from "../../services.js";
import { type QueueDefaults, QueueSettings } from "../../settings/queue-settings.js";
import { caughtUp, isMissingGroup } from "../../storage/refusals.js";
import { groupKindOf } from "../peers/group-kind.js";
import { withAdoptingQueue } from "./adopting-queue.js";
import { definedState } from "./defined-state.js";
import { contentOf } from "./job-content.js";
import { hasHeader, jobName, offsetsOfAny } from "./named-records.js";
import { currentState, type QueueState } from "./queue-figures.js";
import { DONE, inState, jobOf, type QueueView, startOfWindow, statusOf } from "./queue-jobs.js";

type Request = RequestOf<"readJobs">;
type Response = ResponseOf<"readJobs">;
export type LeaderJob = Response["named"][number][number];

/** A search reads at most this many finished jobs of a name, besides its first one. */
const FINISHED_MAX = 256;
const STORE_WAIT_MS = 4_000;

export const readJobs: NativeOperation<"readJobs", QueueBroker> = {
  authorize: { callers: "nodes" },
  audit: "none",
  quota: "exempt",
  async handle(broker, request) {
    const partition = caughtUp(broker.partitions.led(request.topicId, request.partition));
    const read = (): Promise<Response> => readLed(broker, partition, request);
    const adopts = request.places.some(({ hasResult }) => hasResult);
    return {
      body: await (adopts ? withAdoptingQueue(broker, request.groupId, partition, read) : read()),
    };
  },
};

/**
 * Reads the jobs of a defined queue on its leader, and resolves when the ends so far are durable.
 * Without the queue's group, all jobs wait.
 */
export async function readOwnJobs<T>(
  broker: QueueBroker,
  partition: Partition,
  read: (reading: Reading) => Promise<T>,
): Promise<T> {
  const groupId = partition.topic;
  const { defaults, window } =
    broker.queues.find(groupId, partition)?.leasedState ?? (await definedState(broker, partition));
  const queue = broker.queues.find(groupId, partition);
  const result = await read(new Reading(broker, { groupId, partition, window }, defaults));
  if (queue?.window === window) {
    await within(broker.runtime.clock, STORE_WAIT_MS, queue.whenWritten());
  }
  return result;
}

async function readLed(
  broker: QueueBroker,
  partition: Partition,
  request: Request,
): Promise<Response> {
  const { groupId, names, places, watched } = request;
  const state =
    broker.queues.find(groupId, partition)?.leasedState ??
    (await stateOf(broker, groupId, partition).catch((error: unknown) =>
      ignoreMissingGroup(broker, partition, request, error),
    ));
  if (state?.window === undefined) {
    return { named: names.map(() => []), placed: places.map(() => null), ended: watched };
  }
  const { defaults, window } = state;
  const queue = broker.queues.find(groupId, partition);
  const reading = new Reading(broker, { groupId, partition, window }, defaults);
  const named: LeaderJob[][] = [];
  for (const wanted of names) {
    named.push(await reading.named(wanted));
  }
  const placed: (LeaderJob | null)[] = [];
  for (const place of places) {
    placed.push(await reading.jobAt(place, request.withContent === true));
  }
  // A failover must not take back an end that was reported. A stored result is durable by itself.
  const reportsEnd =
    named.some((jobs) => jobs.some(({ job }) => job.state >= DONE)) ||
    placed.some((it, at) => it !== null && it.job.state >= DONE + Number(places[at]?.hasResult));
  if (reportsEnd && queue?.window === window) {
    await within(broker.runtime.clock, STORE_WAIT_MS, queue.whenWritten());
  }
  const isOver = (offset: Offset): boolean =>
    hasEnded(window, offset) ||
    offset < partition.logStartOffset ||
    offset >= partition.highWatermark;
  return { named, placed, ended: watched.filter(isOver) };
}

/** @throws MillraceError `GROUP_ID_NOT_FOUND` also if an ordinary group has a defined queue's name, so no worker can come */
async function stateOf(
  broker: QueueBroker,
  groupId: string,
  partition: Partition,
): Promise<Pick<QueueState, "defaults" | "window">> {
  if (groupId !== partition.topic) {
    return await currentState(broker, groupId, partition);
  }
  const state = await definedState(broker, partition);
  if (!state.hasGroup && (await groupKindOf(broker, groupId)) === "group") {
    const message = `${groupId} is an ordinary group, and only a queue has jobs`;
    throw new MillraceError("GROUP_ID_NOT_FOUND", message);
  }
  return state;
}

/** An id that no record has is unknown, whether the queue exists or not. */
async function ignoreMissingGroup(
  broker: QueueBroker,
  partition: Partition,
  { names, places, watched }: Request,
  error: unknown,
): Promise<undefined> {
  if (!isMissingGroup(error) || places.length + watched.length > 0) {
    throw error;
  }
  for (const { name } of names) {
    if ((await offsetOfRecordId(broker, partition, name)) >= 0) {
      throw error;
    }
  }
  return undefined;
}

/** Resolves to the committed record that has the id within the topic's window; -1 for none. */
async function offsetOfRecordId(
  { nodeId, nodes }: QueueBroker,
  { partition, topicId }: Partition,
  recordId: string,
): Promise<Offset> {
  const request = { topicId, partition, recordId };
  return (await nodes.request(nodeId, "findRecord", request, { channel: "clients" })).body.offset;
}

interface LeaderView extends QueueView {
  readonly groupId: string;
  readonly partition: Partition;
  readonly isolation: Isolation;
}

/** The reads of one request. Neighbouring jobs share their batch. */
export class Reading {
  readonly #broker: QueueBroker;
  readonly #view: LeaderView;
  readonly #cursor: BatchCursor;
  #recentFrom: Offset | undefined;

  constructor(
    broker: QueueBroker,
    view: Pick<LeaderView, "groupId" | "partition" | "window">,
    defaults: QueueDefaults,
  ) {
    this.#broker = broker;
    this.#view = {
      ...view,
      isolation: new QueueSettings(view.groupId, broker).isolation(defaults),
      notes: broker.queues.notes.of(view.groupId, view.partition),
      clock: jobClock(broker.runtime.clock),
    };
    this.#cursor = new BatchCursor(view.partition, broker.runtime.compute, "one batch");
  }

  async jobAt(
    { hasResult, offset, timestamp }: Request["places"][number],
    withContent: boolean,
  ): Promise<LeaderJob | null> {
    const { groupId, isolation, partition } = this.#view;
    const batch = await this.#cursor.getIfStored(offset, isolation);
    const record = batch?.record(offset);
    if (!batch || !record || record.timestamp !== (timestamp ?? record.timestamp)) {
      return null;
    }
    if (hasResult) {
      this.#broker.queues.find(groupId, partition)?.adoptResult(record);
    }
    const job = this.#jobOf(batch, record, false);
    return withContent ? { ...job, content: contentOf(record) } : job;
  }

  async named({ isThorough, name }: Request["names"][number]): Promise<LeaderJob[]> {
    const { partition, window } = this.#view;
    this.#recentFrom ??= await this.#findRecentStart();
    const from = isThorough
      ? Math.min(this.#recentFrom, partition.log.logStartOffset)
      : this.#recentFrom;
    const offsets = await offsetsOfAny(this.#broker, partition, [jobName(name)], from);
    const jobs: LeaderJob[] = [];
    let finishedLeft = FINISHED_MAX;
    let followed = Number.POSITIVE_INFINITY;
    for (let at = offsets.length - 1; at >= 0 && jobs.length < LISTED_JOBS_MAX; at--) {
      const offset = offsets[at] as Offset;
      const isFinished = hasEnded(window, offset);
      const isWanted = !isFinished || finishedLeft > 0 || (isThorough && at === 0);
      // The records between a successor and the job that it follows show whether it is outdated.
      const job =
        isWanted || offset > followed ? await this.#namedAt(offset, name, isThorough) : undefined;
      if (job !== undefined && (isWanted || !(job.isSuccessor && job.job.isRemoved))) {
        jobs.push(job);
        followed = Math.min(followed, job.followedOffset ?? followed);
        // A debounced id has many finished jobs, and only its last one matters.
        finishedLeft = isThorough ? finishedLeft - Number(isFinished) : 0;
      }
    }
    return jobs;
  }

  /** Passes on the unfinished jobs with one of these record ids. It opens each batch once, and none for a finished job. */
  async visitUnfinished(
    ids: ReadonlySet<string>,
    visit: (job: LeaderJob, record: DecodedRecord) => void,
  ): Promise<void> {
    const { groupId, isolation, partition, window } = this.#view;
    const names = Array.from(ids, jobName);
    for (const offset of await offsetsOfAny(this.#broker, partition, names, window.start)) {
      const isStable = offset < partition.readableEnd(isolation);
      const batch = window.isUnfinished(offset)
        ? await this.#cursor.getIfStored(offset, isolation)
        : undefined;
      const record = batch?.record(offset);
      if (batch && record && countsFor({ kind: "group", groupId }, record, partition.topic)) {
        const found = this.#jobOf(batch, record, true);
        const id = found.job.recordId ?? "";
        if (
          found.job.state < DONE &&
          ids.has(id) &&
          (isStable || (await this.#isCommitted(batch, offset, id)))
        ) {
          visit(found, record);
        }
      }
    }
  }

  /** Whether a record behind an open transaction is certain to stay. */
  async #isCommitted({ header }: OpenBatch, offset: Offset, name: string): Promise<boolean> {
    return (
      !header.isTransactional ||
      (await offsetOfRecordId(this.#broker, this.#view.partition, name)) === offset
    );
  }

  async #namedAt(
    offset: Offset,
    name: string,
    withChecksum: boolean,
  ): Promise<LeaderJob | undefined> {
    const { groupId, isolation, partition } = this.#view;
    const isStable = offset < partition.readableEnd(isolation);
    const batch = await this.#cursor.getIfStored(offset, isolation);
    const record = batch?.record(offset);
    const { bytes, headers } = jobName(name);
    if (!batch || !record || !headers.some((key) => hasHeader(record, key, bytes))) {
      return undefined;
    }
    const isCommitted = isStable || (await this.#isCommitted(batch, offset, name));
    return isCommitted && countsFor({ kind: "group", groupId }, record, partition.topic)
      ? this.#jobOf(batch, record, withChecksum)
      : undefined;
  }

  /** Returns an offset before the unfinished jobs, those of the last hour, and the window of ids. */
  async #findRecentStart(): Promise<Offset> {
    const { clock, partition, window } = this.#view;
    const { from, recent } = window.outcomes;
    const start = Math.min(window.start, recent?.from ?? from);
    return start <= partition.logStartOffset
      ? start
      : Math.min(start, await startOfWindow(partition, 0, clock.nowMs()));
  }

  #jobOf({ header }: OpenBatch, record: DecodedRecord, withChecksum: boolean): LeaderJob {
    const { groupId, partition } = this.#view;
    const status = statusOf(record, this.#view);
    const isCopy = record.headers.some(({ key }) => key === RECORD_COPY_HEADER);
    const followed = followedJobIn(record.headers, partition.topic);
    return {
      job: jobOf(record, status ?? inState("done", null)),
      isForgotten: status === undefined,
      isCopy,
      isDelivery: header.producerEpoch === LASTING_PRODUCER_EPOCH,
      isReplay: replayGroupIn(record.headers, partition.topic) === groupId,
      isSuccessor: followed && true,
      followedOffset:
        !isCopy && followed?.partition === partition.partition ? followed.offset : undefined,
      isNewVersion: isNewVersion(record.headers, partition.topic) || undefined,
      replayOf: replayOriginIn(record.headers, partition.topic),
      checksum: withChecksum ? contentChecksum(record.key, record.value) : 0,
    };
  }
}
