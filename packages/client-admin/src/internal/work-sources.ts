// The sources of the checks on groups and dead letters.

import type { QueueActivity } from "@millrace/protocol/internal";
import type { AbortSignalLike } from "@millrace/runtime";
import type { Admin } from "../admin.js";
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

/** The work that a group's members report in their heartbeats. */
export interface MemberReports {
  /** The members that report at all. */
  readonly memberIds: ReadonlySet<string>;
  /** The paused and busy partitions by `topic-partition`. `offset` is -1 for a list, or for none. */
  readonly held: ReadonlyMap<
    string,
    { readonly isPaused: boolean; readonly busyMs: number; readonly offset: number }
  >;
}

/** The answers that `brokerFactsOf` provides. */
export interface BrokerFacts {
  commits(groupId: string, signal: AbortSignalLike): Promise<readonly Commit[]>;
  /** Older brokers give none. */
  reports(groupId: string, signal: AbortSignalLike): Promise<MemberReports>;
  /** Returns one entry for each partition that a worker has used lately. Older brokers give none. */
  queueActivity(groupId: string, signal?: AbortSignalLike): Promise<readonly QueueActivity[]>;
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
  countOpenLetters(topic: string, signal: AbortSignalLike): Promise<number>;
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
