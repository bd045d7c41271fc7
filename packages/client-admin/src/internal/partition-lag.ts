// A group's lag in one partition, and the reasons why its records wait.

import {
  knownWaits,
  type PartitionWork,
  type Verdict,
  verdictsOf,
  type Wait,
} from "@millrace/protocol";
import type { GroupLag } from "../groups/group-progress.js";
import type { QueuePartition } from "../groups/queues.js";

export interface RecordWait extends Wait {
  /** The record that has failed or is being handled alone; -1 for a list. Absent if that is unknown. */
  readonly offset?: number;
  readonly attempts?: number;
}

export interface PartitionLag extends GroupLag {
  /** The age of the first unprocessed record; null if there is none or it cannot be read. */
  readonly lagMs: number | null;
  /** How long that record has waited at the committed offset; null if that is unknown, or there is none. */
  readonly waitedMs: number | null;
  /** The first unprocessed record with failed attempts that its consumer has committed; null for none, and for a list. */
  readonly failedOffset: number | null;
  /** The number of those attempts. */
  readonly attempts: number;
  /** For how long a handler or a loop's body has been at work here, if its member reports that. */
  readonly busyMs?: number;
  /** The record that it works on. Absent if it works on a list. */
  readonly busyOffset?: number;
  /** Set if its member has paused the partition. */
  readonly isPaused?: true;
  readonly waits: readonly RecordWait[];
}

export type PartitionVerdict = Verdict<RecordWait & { readonly row: PartitionLag }>;

/** Judges all waits of a group or a queue. The first result is the verdict on the whole. */
export const verdictsOn = (rows: readonly PartitionLag[]): PartitionVerdict[] =>
  verdictsOf(rows.flatMap((row) => row.waits.map((wait) => ({ ...wait, row }))));

/** Leaves out the fields that say nothing. */
export function partitionLagOf(work: PartitionWork): PartitionLag {
  const { busyMs, busyOffset, deleted, isOffline, isPaused, queue, waits, ...row } = work;
  const { activity: _activity, unreadWaiting, ...figures } = queue ?? {};
  const { partition, topic } = row;
  return {
    ...row,
    ...(deleted !== undefined && { deleted }),
    ...(isOffline && { isOffline }),
    ...(queue && {
      queue: {
        topic,
        partition,
        ...figures,
        ...(unreadWaiting && { unreadWaiting }),
      } as QueuePartition,
    }),
    ...(busyMs > 0 && { busyMs }),
    ...(busyOffset >= 0 && { busyOffset }),
    ...(isPaused && { isPaused }),
    waits: knownWaits(waits).map(({ attempts, forMs, offset, reason }) => ({
      reason,
      forMs,
      ...(offset !== null && { offset }),
      ...(attempts !== null && { attempts }),
    })),
  };
}

export const nameOf = ({ partition, topic }: Pick<GroupLag, "partition" | "topic">): string =>
  `${topic}-${partition}`;
