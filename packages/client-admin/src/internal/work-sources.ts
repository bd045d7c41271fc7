// The sources of the checks on groups and dead letters.

import type { QueueActivity, Wait } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import type { Admin } from "../admin.js";
import type { GroupLag } from "../groups/group-progress.js";
import type { Commit } from "../groups/groups.js";

/** The offsets from `offset` to just before `end`. */
export interface OffsetRange {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly end: number;
}

export const nameOf = ({ partition, topic }: Pick<OffsetRange, "topic" | "partition">): string =>
  `${topic}-${partition}`;

/** Returns the first records' timestamps by `topic-partition`: null for a range without records, none if unknown. */
export type RecordTimes = (
  ranges: readonly OffsetRange[],
  signal: AbortSignalLike,
) => Promise<ReadonlyMap<string, number | null>>;

/** A member's report about one of its partitions. */
export interface PartitionReport {
  /** The record that the member works on. `offset` is -1 for a list, or for none. */
  readonly held?:
    | { readonly isPaused: boolean; readonly busyMs: number; readonly offset: number }
    | undefined;
  /** Absent for Kafka's clients. */
  readonly stated?:
    | {
        readonly waits: readonly (Wait & { readonly offset: number; readonly attempts: number })[];
        readonly ageMs: number;
        readonly memberForMs: number;
      }
    | undefined;
}

export interface GroupFacts {
  readonly commits: readonly Commit[];
  reportOf(row: Pick<GroupLag, "memberId" | "partition" | "topic">): PartitionReport;
}

export interface QueueFacts {
  /** Absent if no worker has used the partition lately. */
  readonly activity?: QueueActivity | undefined;
  readonly waits?: readonly Wait[] | undefined;
}

/** The answers that `brokerFactsOf` provides. */
export interface BrokerFacts {
  group(groupId: string, signal: AbortSignalLike): Promise<GroupFacts>;
  /** Returns the facts by `topic-partition`. */
  queue(groupId: string, signal?: AbortSignalLike): Promise<ReadonlyMap<string, QueueFacts>>;
  /** Counts the open letters of a dead-letter topic. `unread` of them are only offsets. */
  letters(
    topic: string,
    signal: AbortSignalLike,
  ): Promise<{ readonly open: number; readonly unread: number }>;
  readonly recordTimes: RecordTimes;
}

export interface RecordFacts {
  readonly timestamp: number;
  readonly isDeadLetter: boolean;
}

/** The reads that need a consumer. `recordProbeOf` of the consumer package provides them. */
export interface RecordProbe {
  /** Returns facts by `topic-partition`: null for a range without records, none if unknown. */
  firstRecords(
    ranges: readonly OffsetRange[],
    signal: AbortSignalLike,
  ): Promise<ReadonlyMap<string, RecordFacts | null>>;
}

export interface WorkSources {
  readonly admin: Pick<
    Admin,
    "describeConfigs" | "describeGroup" | "groupLag" | "listGroupOffsets" | "listOffsets"
  > & {
    readonly acls: Pick<Admin["acls"], "check">;
    readonly queues: Pick<Admin["queues"], "settings">;
  };
  readonly brokers: BrokerFacts;
  readonly probe: RecordProbe;
  readonly recordTimes: RecordTimes;
}
