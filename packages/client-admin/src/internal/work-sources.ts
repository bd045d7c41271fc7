// The sources of the checks on groups and dead letters.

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

/** The answers that `brokerFactsOf` provides. */
export interface BrokerFacts {
  commits(groupId: string, signal: AbortSignalLike): Promise<readonly Commit[]>;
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

const CONCURRENCY = 8;

/** Maps the items with a bounded number of calls in flight, and keeps their order. */
export async function mapBounded<Item, Result>(
  items: readonly Item[],
  map: (item: Item) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = [];
  const queue = items.entries();
  const work = async (): Promise<void> => {
    for (const [index, item] of queue) {
      results[index] = await map(item);
    }
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, work));
  return results;
}
