// The one rule for stuck work, in groups and queues: it is pending, and nothing has succeeded for a
// minute. A backoff counts as pending, and a delay, a pause or a limit does not. Pure.

import { failingMsOf, type QueueActivity, timeSinceSuccessMs } from "@millrace/protocol/internal";
import type { GroupLag } from "../groups/group-progress.js";

export const STUCK_AFTER_MS = 60_000;

export interface PartitionLag extends GroupLag {
  /** The age of the first unprocessed record; null if there is none or it cannot be read. */
  readonly lagMs: number | null;
  /** How long that record has waited at the committed offset; null if that is unknown, or there is none. */
  readonly waitedMs: number | null;
  /** The first unprocessed record with failed attempts that its consumer has committed; null for none. */
  readonly failedOffset: number | null;
  /** The number of those attempts. */
  readonly attempts: number;
  /** For how long a handler or a loop's body has been at work here, if its member reports that. */
  readonly busyMs?: number;
  /** The record that it works on. Absent if it works on a list. */
  readonly busyOffset?: number;
  /** Set if its member has paused the partition. */
  readonly isPaused?: true;
}

export const hasFailedLong = ({ attempts, waitedMs }: PartitionLag): boolean =>
  attempts > 0 && (waitedMs ?? 0) >= STUCK_AFTER_MS;

export const isHanging = ({ busyMs = 0 }: PartitionLag): boolean => busyMs >= STUCK_AFTER_MS;

export const stuckMsOf = ({ busyMs = 0, waitedMs }: PartitionLag): number =>
  Math.max(busyMs, waitedMs ?? 0);

/** Returns the partitions with failed attempts or a hanging handler, the longest wait first. */
export const stuckPartitions = (rows: readonly PartitionLag[]): PartitionLag[] =>
  rows
    .filter((row) => row.memberId !== null && !row.queue && !row.isPaused)
    .filter((row) => hasFailedLong(row) || isHanging(row))
    .sort((one, other) => stuckMsOf(other) - stuckMsOf(one));

export interface MemberProgress {
  /** The other partitions, whose offsets have moved within the last minute. */
  readonly moving: readonly PartitionLag[];
  /** The members that report their hanging handlers. Kafka's clients and older SDKs do not. */
  readonly reporting: ReadonlySet<string>;
}

/**
 * Returns whether a partition only waits for its turn, because its member works on another one. A
 * member that reports nothing may hang here, unless it has an old backlog to work through there.
 */
export function waitsForItsTurn(row: PartitionLag, { moving, reporting }: MemberProgress): boolean {
  return moving.some(
    ({ lagMs, memberId }) =>
      memberId !== null &&
      memberId === row.memberId &&
      (reporting.has(memberId) || (lagMs ?? 0) >= STUCK_AFTER_MS),
  );
}

/** The state of a queue in which no job has succeeded for a minute. Both members are absent otherwise. */
export interface QueueStandstill {
  /** For how long jobs have failed, or waited for a retry. */
  readonly failingMs?: number;
  /** The running time of its oldest running job, if that is a minute or more. */
  readonly longestRunMs?: number;
}

export function standstillOf(partitions: readonly QueueActivity[]): QueueStandstill {
  const failingMs = failingMsOf(partitions);
  const longestRunMs = partitions.reduce((most, each) => Math.max(most, each.longestRunMs), 0);
  const isLong = Math.min(longestRunMs, timeSinceSuccessMs(partitions)) >= STUCK_AFTER_MS;
  return { ...(failingMs >= STUCK_AFTER_MS && { failingMs }), ...(isLong && { longestRunMs }) };
}
