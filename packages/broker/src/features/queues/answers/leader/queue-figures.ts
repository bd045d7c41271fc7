// The waiting, running and delayed records of a share group. The group's coordinator knows its
// partitions, and each partition's leader counts them.

import { definedTopicOf } from "@millrace/controller";
import {
  errorCode,
  knownWaits,
  MillraceError,
  NO_TIMESTAMP,
  queueWaits,
  type RequestOf,
  type ResponseOf,
  stepsTopicOf,
} from "@millrace/protocol";
import type { Clock } from "@millrace/runtime";
import { jobClock, SharedRun } from "@millrace/runtime";
import { openRecords } from "../../../../coordinators/group-lags.js";
import { BatchCursor } from "../../../../partitions/batch-cursor.js";
import { COMMITTED, type Isolation, type Partition } from "../../../../partitions/partition.js";
import type { Caller } from "../../../../requests/caller.js";
import { allSliced } from "../../../../requests/slices.js";
import type { PartitionName } from "../../../../util/partition-map.js";
import { itemError, noError } from "../../../../util/wire-error.js";
import { within } from "../../../../util/within.js";
import { countByState } from "../../jobs/job-states.js";
import type { QueueHolder } from "../../jobs/queue-holder.js";
import { QueueWindow } from "../../jobs/queue-window.js";
import type { QueueBroker } from "../../services.js";
import { coveredTopics } from "../../settings/queue-object.js";
import { type QueueDefaults, QueueSettings } from "../../settings/queue-settings.js";
import { countBacklogGaps, type GapCount } from "../../storage/backlog-gaps.js";
import { FigureReads } from "../../storage/figure-reads.js";
import { countHeldBack, type JobCount } from "../../storage/held-back-jobs.js";
import { loadWindow } from "../../storage/queue-progress.js";
import { knownEnd, QueueStore } from "../../storage/queue-store.js";
import { countGapsAmong, unreadOffsets } from "../../storage/unread-gaps.js";
import { delayedJobsOf } from "./delayed-jobs.js";
import { stateWaits } from "./leader-waits.js";

export type QueueFigures = ResponseOf<"describeQueue">["partitions"][number];

type FigureQuery = Omit<RequestOf<"describeQueue">, "partitions">;

const LEADER_TIMEOUT_MS = 2_000;
/** The longest wait for a tiered record's timestamp; less than any caller waits for the figures. */
const DOWNLOAD_TIMEOUT_MS = 500;
/** The most batches without records that the search for the oldest record passes. */
const GAPS_MAX = 16;
/** The time for which one request reads a backlog. */
const COUNT_TIME_LIMIT_MS = 200;
/** The longest wait for a read that only makes a count exact. */
const COUNT_WAIT_MS = 250;

export const newFigureReads = (clock: Clock): QueueBroker["figureReads"] => ({
  counts: new FigureReads(clock, COUNT_WAIT_MS),
  timestamps: new FigureReads(clock, LEADER_TIMEOUT_MS),
});

const noGaps: GapCount = { gaps: 0, unread: 0 };

/** Returns the figures of a partition without jobs. */
const blank = ({ controller }: QueueBroker, { partition, topicId }: PartitionName) => ({
  topic: controller.image.topicsById.get(topicId)?.name ?? "",
  topicId,
  partition,
  ...noError,
  startOffset: -1,
  waiting: 0,
  running: 0,
  delayed: 0,
  oldestTimestamp: NO_TIMESTAMP,
  isFull: false,
});

function failed(broker: QueueBroker, partitionName: PartitionName, cause: unknown): QueueFigures {
  return { ...blank(broker, partitionName), ...itemError(cause) };
}

/**
 * Describes all partitions of the queue's topics. Runs on its coordinator.
 * @throws MillraceError `GROUP_ID_NOT_FOUND`, `NOT_COORDINATOR`, ...
 */
export async function describeGroupQueues(
  broker: QueueBroker,
  groupId: string,
  { onlyStarted = false, withActivity = false } = {},
): Promise<QueueFigures[]> {
  const started = await broker.groups.of(groupId).queuePartitions(groupId);
  const { image } = broker.controller;
  const byTopic = Map.groupBy(started, ({ topicId }) => topicId);
  const partitionsOf = (topicId: string): readonly PartitionName[] => {
    const some = byTopic.get(topicId) ?? [];
    const all = image.topicsById.get(topicId)?.partitions ?? [];
    return all.length <= some.length ? some : all.map(({ partition }) => ({ topicId, partition }));
  };
  const partitions = onlyStarted
    ? started
    : coveredTopics(image, groupId, started).flatMap(partitionsOf);
  const byLeader = [
    ...Map.groupBy(
      partitions.map(({ partition, topicId }) => ({ topicId, partition })),
      (it) => broker.partitions.currentLeader(it.topicId, it.partition)?.leaderId ?? broker.nodeId,
    ),
  ];
  const lists = byLeader.map(async ([leaderId, partitionNames]) => {
    const options = { channel: "control", timeoutMs: LEADER_TIMEOUT_MS } as const;
    const request = { groupId, partitions: partitionNames, ...(withActivity && { withActivity }) };
    return await broker.nodes.request(leaderId, "describeQueue", request, options).then(
      ({ body }) => body.partitions,
      (error: unknown) => {
        const cause = new MillraceError("LEADER_NOT_AVAILABLE", String(error));
        return partitionNames.map((partitionName) => failed(broker, partitionName, cause));
      },
    );
  });
  const figures = (await Promise.all(lists)).flat();
  if (!withActivity) {
    return figures.map((it) => ({ ...it, waits: undefined }));
  }
  const waits = queueWaits(
    figures.map((it) => ({ ...it, waits: knownWaits(it.waits ?? []) })),
    broker.groups.of(groupId).workersOf(groupId),
  );
  return figures.map((it, index) => ({ ...it, waits: waits[index] }));
}

/** Describes partitions that this node leads. */
export function describeLedQueues(
  broker: QueueBroker,
  query: FigureQuery,
  partitionNames: readonly PartitionName[],
  caller: Pick<Caller, "steps">,
): Promise<QueueFigures[]> {
  return allSliced(partitionNames, caller, async (partitionName) => {
    // Nothing is thrown for an unknown partition: a request can name very many of them.
    const lookup = broker.partitions.find(partitionName.topicId, partitionName.partition);
    return lookup.ok
      ? await describe(broker, query, lookup.partition).catch((error: unknown) =>
          failed(broker, partitionName, error),
        )
      : { ...blank(broker, partitionName), errorCode: errorCode(lookup.error) };
  });
}

async function describe(
  broker: QueueBroker,
  { groupId, withActivity }: FigureQuery,
  partition: Partition,
): Promise<QueueFigures> {
  const { arePagesFull, defaults, window } = await currentState(broker, groupId, partition);
  if (window === undefined) {
    return { ...blank(broker, partition), ...(withActivity && { waits: [] }) };
  }
  const { isFull, next, parked, start } = window;
  const isolation = new QueueSettings(groupId, broker).isolation(defaults);
  const nowMs = jobClock(broker.runtime.clock).monotonicMs();
  const { retrying, running, waiting } = countByState(window, nowMs);
  const hasSteps = broker.controller.image.topicsByName.has(stepsTopicOf(groupId));
  const notes = hasSteps ? broker.queues.notes.of(groupId, partition) : undefined;
  const delayed = delayedJobsOf(window, notes, { count: retrying, nowMs });
  const oldest = firstNotRemoved(window);
  const unread = unreadOffsets(window, nowMs);
  const undelivered = await countUndelivered(broker, partition, next, isolation);
  const inWindow =
    unread.length === 0 ? noGaps : await countUnreadGaps(broker, partition, unread, isolation);
  const heldBack = await countBehindTransactions(broker, partition, isolation);
  const readable = undelivered.count + waiting - inWindow.gaps;
  const counts = { waiting: Math.max(0, readable), running, delayed: retrying };
  const timestamp = await oldestTimestamp(broker, partition, oldest);
  const timeFrom = async (offset: number): Promise<number> =>
    offset === oldest ? timestamp : await oldestTimestamp(broker, partition, offset);
  return {
    ...blank(broker, partition),
    ...counts,
    waiting: Math.max(0, readable + heldBack.count),
    startOffset: Math.max(start, partition.logStartOffset),
    unreadWaiting: inWindow.unread + undelivered.unread + heldBack.unread || undefined,
    suspended: delayed.suspended || undefined,
    unreported: delayed.unreported || undefined,
    isFull: isFull || (arePagesFull && parked.subqueues.size > 0),
    oldestTimestamp: timestamp,
    ...(withActivity &&
      (await stateWaits(broker, {
        groupId,
        partition,
        window,
        counts,
        delayed,
        timestampFrom: timeFrom,
      }))),
  };
}

function firstNotRemoved(window: QueueWindow<QueueHolder>): number {
  let offset = window.start;
  while (window.removed.pending.has(offset)) {
    offset = window.firstUnfinished(offset + 1);
  }
  return offset;
}

/** The count is an upper bound until the backlog has been read, and if its read finds no place in time. */
async function countUndelivered(
  { figureReads, runtime }: QueueBroker,
  partition: Partition,
  next: number,
  isolation: Isolation,
): Promise<JobCount> {
  const { count, end, from } = openRecords(partition, next);
  if (count === 0) {
    return { count, unread: 0 };
  }
  const key = `${partition.topicId}/${partition.partition}/${from}/${end}/${isolation}`;
  // The workers' own reads report a log that cannot be read.
  const { gaps, unread } = await figureReads.counts
    .get(key, () =>
      countBacklogGaps(runtime, { partition, isolation, from, end }, COUNT_TIME_LIMIT_MS),
    )
    .catch(() => ({ gaps: 0, unread: count }));
  return { count: count - gaps, unread };
}

function countBehindTransactions(
  { figureReads }: QueueBroker,
  partition: Partition,
  isolation: Isolation,
): JobCount | Promise<JobCount> {
  const { highWatermark, lastStableOffset } = partition;
  const count = highWatermark - partition.readableEnd(isolation);
  const key = `${partition.topicId}/${partition.partition}/${lastStableOffset}/${highWatermark}/held`;
  return count <= 0
    ? { count: 0, unread: 0 }
    : figureReads.counts
        .get(key, () => countHeldBack(partition))
        .catch(() => ({ count, unread: count }));
}

function countUnreadGaps(
  { figureReads, runtime: { compute } }: QueueBroker,
  partition: Partition,
  offsets: readonly number[],
  isolation: Isolation,
): Promise<GapCount> {
  const key = `${partition.topicId}/${partition.partition}/${isolation}/among ${offsets.join()}`;
  return figureReads.counts
    .get(key, () => countGapsAmong(partition, offsets, { compute, isolation }))
    .catch(() => ({ gaps: 0, unread: offsets.length }));
}

export interface QueueState {
  readonly defaults: QueueDefaults;
  /** Undefined if the queue does not read the topic. */
  readonly window: QueueWindow<QueueHolder> | undefined;
  readonly arePagesFull: boolean;
}

/** The loads of queues that are not open, by partition and group. */
const loads = new WeakMap<Partition, Map<string, SharedRun<QueueState>>>();

/**
 * Returns the state in memory while members use it, and else the stored one. A load costs as much as
 * the queue has pages, so concurrent callers share it. They must not change the state's jobs.
 */
export function currentState(
  broker: QueueBroker,
  groupId: string,
  partition: Partition,
): Promise<QueueState> {
  if (broker.queues.find(groupId, partition)?.window !== undefined) {
    return readState(broker, groupId, partition);
  }
  const ofGroups = loads.get(partition) ?? new Map<string, SharedRun<QueueState>>();
  const load = ofGroups.get(groupId) ?? new SharedRun(() => readState(broker, groupId, partition));
  loads.set(partition, ofGroups.set(groupId, load));
  return load.run().finally(() => {
    if (load.isIdle && ofGroups.get(groupId) === load) {
      ofGroups.delete(groupId);
    }
  });
}

async function readState(
  broker: QueueBroker,
  groupId: string,
  partition: Partition,
): Promise<QueueState> {
  const store = new QueueStore(broker, groupId, partition);
  const inMemory = (): QueueWindow<QueueHolder> | undefined =>
    broker.queues.find(groupId, partition)?.window;
  const withPages = inMemory() === undefined;
  const first = await store.read({ withPages });
  const arePagesFull = first.arePagesFull === true;
  const used = first.stateEpoch < 0 ? undefined : inMemory();
  if (used !== undefined) {
    // A paused queue hands out nothing, so it has not noticed a trim.
    broker.queues.find(groupId, partition)?.delivery?.dropDeleted();
    return { defaults: first.defaults, window: used, arePagesFull };
  }
  const stored = withPages ? first : await store.read({ withPages: true });
  const { defaults, position } = stored;
  if (
    position === null &&
    (first.readsTopic === true ||
      definedTopicOf(broker.controller.image, groupId) === partition.topicId)
  ) {
    // No worker has opened this partition yet, so its jobs wait from where the first one will start.
    const settings = new QueueSettings(groupId, broker);
    const start = await settings.startOffset(partition, defaults, broker.runtime.clock.nowMs());
    return { defaults, window: new QueueWindow(start), arePagesFull };
  }
  const { clock } = broker.runtime;
  const endOffset = knownEnd(partition, stored);
  const window = position === null ? undefined : await loadWindow<QueueHolder>(position, clock);
  if (window?.reaches(endOffset) === true) {
    window.truncateTo(endOffset);
  }
  window?.dropBefore(partition.logStartOffset);
  return { defaults, window, arePagesFull };
}

/**
 * A queue's backlog matters most while the object store is away. The newest tiered record then
 * stands in for the oldest, so the age is a lower bound.
 */
function oldestTimestamp(
  broker: QueueBroker,
  partition: Partition,
  start: number,
): Promise<number> {
  const { logStartOffset, wholeLog } = partition;
  const offset = Math.max(start, logStartOffset);
  const read = (): Promise<number> => timestampFrom(broker, partition, offset);
  if (wholeLog.isRemote(offset)) {
    // A download takes no place among the reads, where it would hold up local queues.
    return within(broker.runtime.clock, DOWNLOAD_TIMEOUT_MS, read()).catch(
      () => wholeLog.copy?.tier.maxTimestamp ?? NO_TIMESTAMP,
    );
  }
  const key = `${partition.topicId}/${partition.partition}/${offset}`;
  return broker.figureReads.timestamps.get(key, read);
}

/** Returns the timestamp of the first record at or behind the offset; -1 for none. */
async function timestampFrom(
  { runtime }: QueueBroker,
  partition: Partition,
  start: number,
): Promise<number> {
  const cursor = new BatchCursor(partition, runtime.compute, 1);
  let offset = start;
  for (let gaps = 0; gaps < GAPS_MAX && offset < partition.readableEnd(COMMITTED); gaps++) {
    const batch = await cursor.get(offset, COMMITTED);
    const present = batch.offsets[batch.indexOf(offset)];
    const record = present === undefined ? undefined : batch.record(present);
    if (record !== undefined) {
      return record.timestamp;
    }
    offset = batch.header.lastOffset + 1;
  }
  return NO_TIMESTAMP;
}
