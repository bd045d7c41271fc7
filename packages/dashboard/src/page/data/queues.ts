// The figures of the queues view: each queue's records by state, and the next delayed records.

import type { QueuePartition, ScheduledRecords } from "millrace";
import { admin, reason } from "./cluster.js";
import { client } from "./records.js";
import { readWork } from "./work.js";

export interface QueueRow {
  readonly groupId: string;
  readonly workers: number;
  readonly topics: readonly string[];
  readonly waiting: number;
  readonly running: number;
  /** Records that wait for a retry, and delayed records that are on their way to its topics. */
  readonly delayed: number;
  readonly oldestTimestamp: number | null;
  readonly isFull: boolean;
  /** Why the figures are unknown. */
  readonly failure: string | null;
}

const QUEUES_MAX = 200;
const TIMEOUT_MS = 5_000;
/** A dead-letter topic with more open letters is not read to tell the queues apart. */
const READ_LETTERS_MAX = 5_000;

export async function readQueues(): Promise<{ queues: QueueRow[]; scheduled: ScheduledRecords }> {
  const [groups, scheduled] = await Promise.all([
    admin.listGroups(),
    admin.scheduled.list({ limit: 50 }),
  ]);
  const shareGroups = groups.filter(({ type }) => type === "share").slice(0, QUEUES_MAX);
  const queues = shareGroups.map(async ({ groupId, memberCount: workers }): Promise<QueueRow> => {
    try {
      const partitions = await admin.describeQueue(groupId, { timeoutMs: TIMEOUT_MS });
      return { groupId, workers, ...figuresOf(partitions, scheduled), failure: null };
    } catch (error) {
      return { groupId, workers, ...figuresOf([], scheduled), failure: reason(error) };
    }
  });
  return { queues: await Promise.all(queues), scheduled };
}

function figuresOf(partitions: readonly QueuePartition[], { counts }: ScheduledRecords) {
  const sumOf = (state: "waiting" | "running" | "delayed"): number =>
    partitions.reduce((sum, each) => sum + each[state], 0);
  const topics = [...new Set(partitions.map(({ topic }) => topic))];
  const times = partitions.flatMap(({ oldestTimestamp }) => oldestTimestamp ?? []);
  return {
    topics,
    waiting: sumOf("waiting"),
    running: sumOf("running"),
    delayed: topics.reduce((sum, topic) => sum + (counts.get(topic) ?? 0), sumOf("delayed")),
    oldestTimestamp: times.length === 0 ? null : Math.min(...times),
    isFull: partitions.some(({ isFull }) => isFull),
  };
}

export interface DeadCounts {
  /** The open dead letters of each group, with a topic that has some of them. */
  readonly byGroup: ReadonlyMap<string, { readonly open: number; readonly topic: string }>;
  /** False: some dead-letter topic could not be read, so the counts are lower bounds. */
  readonly isComplete: boolean;
}

export async function readDeadCounts(): Promise<DeadCounts> {
  const filled = (await readWork()).deadLetters.filter(({ open }) => open !== 0);
  const readable = filled.filter(({ open }) => open !== null && open <= READ_LETTERS_MAX);
  const byGroup = new Map<string, { open: number; topic: string }>();
  for (const { topic } of readable) {
    for (const { group } of (await client.deadLetters(topic)).open) {
      byGroup.set(group ?? "", { open: (byGroup.get(group ?? "")?.open ?? 0) + 1, topic });
    }
  }
  return { byGroup, isComplete: readable.length === filled.length };
}
