// The rule by which health and the metrics call a queue failing.

import type { Infer } from "../../schema.js";
import type { describeQueueResponse } from "./queues.js";

/** How a queue's jobs have fared at one partition's leader. */
export type QueueActivity = NonNullable<
  Infer<typeof describeQueueResponse>["partitions"][number]["activity"]
>;

/** Returns the time since the queue's last success in any partition; Infinity if none is known. */
export const timeSinceSuccessMs = (partitions: readonly QueueActivity[]): number =>
  partitions.reduce(
    (least, { succeededAgoMs }) => Math.min(least, succeededAgoMs ?? least),
    Number.POSITIVE_INFINITY,
  );

/** Returns for how long failed jobs have waited for a retry while no job has succeeded. */
export const failingMsOf = (partitions: readonly QueueActivity[]): number =>
  Math.min(
    timeSinceSuccessMs(partitions),
    partitions.reduce((most, { retryingForMs }) => Math.max(most, retryingForMs), 0),
  );
