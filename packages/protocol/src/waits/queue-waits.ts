// Completes the waits that the leaders of a queue's partitions state. Each leader knows only its own
// jobs, and only the coordinator knows the workers. Pure.

import type { describeQueueResponse } from "../messages/queues/queues.js";
import type { Infer } from "../schema.js";
import { STUCK_AFTER_MS, type Wait } from "./verdict.js";

/** How a queue's jobs have fared at one partition's leader. */
export type QueueActivity = NonNullable<
  Infer<typeof describeQueueResponse>["partitions"][number]["activity"]
>;

export interface LedPartition {
  readonly waiting: number;
  readonly running: number;
  readonly activity?: QueueActivity | undefined;
  readonly waits: readonly Wait[];
}

export interface Workers {
  readonly count: number;
  /** Those that have called `pause()`. */
  readonly pausedCount: number;
}

type Active = Pick<LedPartition, "activity">;

/** Returns the time since the queue's last success in any partition; Infinity if none is known. */
const timeSinceSuccessMs = (partitions: readonly Active[]): number =>
  partitions.reduce(
    (least, { activity }) => Math.min(least, activity?.succeededAgoMs ?? least),
    Number.POSITIVE_INFINITY,
  );

/** Whether a job with these waits needs a notification, a time or its children, and no step's next try. */
export const isSuspended = (waits: readonly { readonly kind: string }[] = []): boolean =>
  waits.length > 0 && waits.every(({ kind }) => kind !== "step");

/** A queue is failing once this many attempts have failed without a success. */
export const FAILURES_IN_A_ROW = 3;

/** Returns for how long attempts have failed while no job has succeeded. */
export function failingMsOf(partitions: readonly Active[]): number {
  const sinceSuccessMs = timeSinceSuccessMs(partitions);
  const failures = partitions
    .flatMap(({ activity }) => activity?.failedAgoMs ?? [])
    .filter((agoMs) => agoMs <= sinceSuccessMs);
  const failingMs = partitions.reduce(
    (most, it) => Math.max(most, it.activity?.retryingForMs ?? 0),
    0,
  );
  return failures.length < FAILURES_IN_A_ROW ? 0 : Math.min(sinceSuccessMs, failingMs);
}

/** Returns the waits of each partition. */
export function queueWaits(partitions: readonly LedPartition[], workers: Workers): Wait[][] {
  const hasSucceeded = timeSinceSuccessMs(partitions) < STUCK_AFTER_MS;
  const failingMs = failingMsOf(partitions);
  const activeCount = workers.count - workers.pausedCount;
  const hasIdleWorker = partitions.reduce((sum, { running }) => sum + running, 0) < activeCount;
  return partitions.map(({ activity, waiting, waits: stated }) => {
    const find = (reason: Wait["reason"]) => stated.find((wait) => wait.reason === reason);
    const waits = stated.filter(({ reason }) => reason !== "unserved" || hasIdleWorker);
    const forMs = find("awaiting-worker")?.forMs;
    if (workers.count === 0 && waiting > 0) {
      waits.push({ reason: "no-worker", forMs: forMs ?? 0 });
    } else if (workers.count === 0 && find("backing-off") && !find("paused")) {
      waits.push({ reason: "no-worker-for-retry", forMs: 0 });
    } else if (workers.count === 0 && find("unreported") && !find("paused")) {
      waits.push({ reason: "no-worker-for-unreported", forMs: 0 });
    } else if (activeCount === 0 && forMs !== undefined) {
      waits.push({ reason: "workers-paused", forMs });
    }
    if (activity?.retryingForMs && failingMs > 0 && !find("paused")) {
      waits.push({ reason: "failing", forMs: failingMs });
    }
    if (activity?.longestRunMs && !hasSucceeded) {
      waits.push({ reason: "running", forMs: activity.longestRunMs });
    }
    return waits;
  });
}
