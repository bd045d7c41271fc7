// The sources of the checks on groups and dead letters.

import type { GroupWork } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import type { Admin } from "../admin.js";
import type { CollectedWork } from "./group-work.js";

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

/** The answers that `brokerFactsOf` provides. */
export interface BrokerFacts {
  group(groupId: string, signal: AbortSignalLike): Promise<GroupWork>;
  groups(groupIds: readonly string[], signal: AbortSignalLike): Promise<CollectedWork>;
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
  readonly admin: Pick<Admin, "describeConfigs" | "listGroupOffsets" | "listOffsets"> & {
    readonly acls: Pick<Admin["acls"], "check">;
  };
  readonly brokers: BrokerFacts;
  readonly probe: RecordProbe;
  readonly recordTimes: RecordTimes;
}
