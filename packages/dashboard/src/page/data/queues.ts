// The figures of the queue views: each queue's jobs by state, and its settings.

import {
  countDone,
  countJobs,
  type Delays,
  delaysOf,
  type JobQuery,
  type PartitionVerdict,
  type QueueActivity,
  sumDelayed,
} from "@millrace/client-admin";
import type { QueueSettings, ScheduledRecords } from "millrace";
import { admin, cluster, reason } from "./cluster.js";
import { count } from "./format.js";
import { reasonForWaiting, verdictsOn, workWatch } from "./work.js";

export {
  deadlineOf,
  delayTexts,
  endOf,
  findScheduled,
  type JobList,
  jobWaitText,
  type ListPosition,
  listJobs,
  mapBounded,
  shownStateOf,
  shownStepState,
} from "@millrace/client-admin";

export interface QueueFigures extends QueueSettings, Delays {
  readonly topics: readonly string[];
  readonly waiting: number;
  /** Whether `waiting` may be too high. */
  readonly isUpperBound: boolean;
  readonly running: number;
  /** The delayed records that are on their way to its topics; undefined if the user may not count them. */
  readonly delayed: number | undefined;
  /** Undefined if they could not be counted, or the queue has no known dead-letter topic. */
  readonly failed: number | undefined;
  /** The delayed records of all topics that an open transaction keeps out of the lists. */
  readonly unlisted: number | undefined;
  /** Whether `failed` may be too high. */
  readonly isFailedUpperBound: boolean;
  readonly oldestTimestamp: number | null;
  readonly isFull: boolean;
}

export interface QueueRow extends Partial<QueueFigures> {
  readonly groupId: string;
  readonly workers: number;
  /** Why the figures are unknown. */
  readonly failure?: string;
}

export const PAGE_QUEUES = 200;
const TIMEOUT_MS = 5_000;

export const queryOf = (groupId: string, signal?: AbortSignal): JobQuery => ({
  context: { client: cluster(), timeoutMs: 2 * TIMEOUT_MS, isIdleTimeout: true },
  groupId,
  options: { signal },
});

export interface QueuePage {
  readonly queues: readonly QueueRow[];
  /** The number of queues on all pages. */
  readonly queueCount: number;
  readonly scheduled: ScheduledRecords;
}

/** @param page from 0 */
export async function readQueues(page: number): Promise<QueuePage> {
  const [groups, scheduled] = await Promise.all([
    admin.listGroups(),
    admin.scheduled.list({ limit: 0 }),
  ]);
  const shareGroups = groups.filter(({ type }) => type === "share");
  const shown = shareGroups.slice(page * PAGE_QUEUES, (page + 1) * PAGE_QUEUES);
  const queues = shown.map(async ({ groupId, memberCount: workers }): Promise<QueueRow> => {
    try {
      return { groupId, workers, ...(await readFigures(groupId, scheduled)) };
    } catch (error) {
      return { groupId, workers, failure: reason(error) };
    }
  });
  return { queues: await Promise.all(queues), queueCount: shareGroups.length, scheduled };
}

export interface QueueDetails extends QueueFigures {
  readonly workers: number;
  readonly activity: readonly QueueActivity[];
  /** Why its jobs do not start or finish; undefined if none waits. */
  readonly verdict: PartitionVerdict | undefined;
}

export async function readQueue(groupId: string): Promise<QueueDetails> {
  const [{ activity, memberCount, partitions }, figures] = await Promise.all([
    workWatch().describe(groupId),
    admin.scheduled.list({ limit: 0 }).then((scheduled) => readFigures(groupId, scheduled)),
  ]);
  const verdict = reasonForWaiting(verdictsOn(partitions));
  return { ...figures, workers: memberCount, activity, verdict };
}

async function readFigures(
  groupId: string,
  { counts, unlisted }: ScheduledRecords,
): Promise<QueueFigures> {
  const options = { timeoutMs: TIMEOUT_MS };
  const [partitions, settings] = await Promise.all([
    admin.describeQueue(groupId, options),
    admin.queues.settings(groupId, options),
  ]);
  const sumOf = (state: "waiting" | "running"): number =>
    partitions.reduce((sum, each) => sum + each[state], 0);
  const topics = [...new Set(partitions.map(({ topic }) => topic))];
  const times = partitions.flatMap(({ oldestTimestamp }) => oldestTimestamp ?? []);
  // As in `millrace queues list`, only a queue with its topic's name has a known dead-letter topic.
  const ended = topics.includes(groupId)
    ? await countJobs(queryOf(groupId), groupId).catch(() => undefined)
    : undefined;
  return {
    ...settings,
    unlisted,
    failed: ended?.failed,
    isFailedUpperBound: ended?.unreadFailed !== undefined,
    topics,
    waiting: sumOf("waiting"),
    isUpperBound: partitions.some(({ unreadWaiting }) => unreadWaiting),
    running: sumOf("running"),
    ...delaysOf(partitions),
    delayed: await sumDelayed(queryOf(groupId).context, { counts, topics }, options),
    oldestTimestamp: times.length === 0 ? null : Math.min(...times),
    isFull: partitions.some(({ isFull }) => isFull),
  };
}

/** Returns the text for the number of done jobs. A long log is read over several calls, which give lower bounds. */
export async function readDoneCount(groupId: string, topics: readonly string[]): Promise<string> {
  const query = queryOf(groupId);
  const counts = await Promise.all(topics.map((topic) => countDone(query, { topic, stepsMax: 2 })));
  const sum = counts.reduce((total, own) => total + own.count, 0);
  return `${count(sum)}${counts.every(({ isComplete }) => isComplete) ? "" : "+"}`;
}
