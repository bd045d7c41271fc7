// The lag of a consumer group in records and in time, and whether the group has stalled.

import { MillraceError, STUCK_AFTER_MS, type WaitReason } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import type { GroupDescription, GroupListing } from "../groups/groups.js";
import {
  type OffsetExpiry,
  offsetExpiryOf,
  pastHalfOfDeleteRetention,
  pastHalfOfRetention,
} from "./expiry-warnings.js";
import type { Sightings } from "./guessed-waits.js";
import { lateWarningsOf } from "./late-records.js";
import type { PartitionLag } from "./partition-lag.js";
import { type LagOptions, measure, type PartitionVerdict, verdictsOn } from "./partition-waits.js";
import { nameOf, type WorkSources } from "./work-sources.js";

export type GroupSummary = Pick<GroupListing, "groupId" | "state" | "memberCount">;

export interface GroupHealth extends GroupSummary {
  /** The wait that matters most, and its partition. Absent if no work waits. */
  readonly verdict?: PartitionVerdict;
  /** For how long a queue's jobs have failed without a success, if that is a minute or more. */
  readonly failingMs?: number;
  /** The running time of a queue's oldest job, if no job has succeeded for a minute. */
  readonly longestRunMs?: number;
  /** The topics that the group reads or has offsets for. */
  readonly topics: readonly string[];
  /** The unprocessed records of all partitions; null if `failure` is set. */
  readonly lag: number | null;
  /** True when `lag` is the coordinator's figure, which covers only its own replicas. */
  readonly isEstimate: boolean;
  /** The age of the oldest unprocessed record; null if there is none or it cannot be read. */
  readonly lagMs: number | null;
  /** The reason why the group does not process its records; null if the group works or is idle. */
  readonly stall: "no-members" | "no-progress" | "missing-topic" | null;
  /** The partitions with failed attempts or a hanging handler, the longest first. Absent if there is none. */
  readonly stuck?: readonly PartitionLag[];
  /** The partitions that have not moved for a minute, without such a cause. Absent if there is none. */
  readonly unmoved?: readonly PartitionLag[];
  /** For a group without members, the partition with the most failed attempts, if there is one. */
  readonly failed?: PartitionLag;
  /** For a group without members, the time since its last commit. */
  readonly idleMs?: number | undefined;
  /** For a group without members, the partition with the oldest waiting record. */
  readonly oldestWaiting?: PartitionLag;
  /** The topics that members subscribe to, and that do not exist. Absent if there is none. */
  readonly missingTopics?: readonly string[];
  /** A queue's topics with an unfinished job past half of `retention.ms`. Absent if there is none. */
  readonly expiringTopics?: readonly string[];
  /** The compacted topics in which the group is half of `delete.retention.ms` behind. Absent if there is none. */
  readonly expiringTombstones?: readonly string[];
  /** For a stream application, a line for each topic with recent late records. Absent if there is none. */
  readonly lateWarnings?: readonly string[];
  /** Set when the group has been idle for half of the time after which its offsets can expire. */
  readonly offsetExpiry?: OffsetExpiry;
  /** Absent if the group was not checked. */
  readonly isQueue?: boolean;
  /** The reason why the group could not be checked. */
  readonly failure: string | null;
  /** Set when a stall is possible, but the age of the waiting records could not be read. */
  readonly isUncertain?: true;
}

/** A stable group has assigned all partitions, so a subscribed topic without any does not exist. */
export function missingTopicsOf({ members, state, type }: GroupDescription): string[] {
  // In a classic group a client assigns the partitions, and may leave some out.
  if (state !== "stable" || type === "classic") {
    return [];
  }
  const assigned = new Set(members.flatMap(({ target }) => target.map(({ topic }) => topic)));
  const subscribed = new Set(members.flatMap(({ topics }) => topics));
  return [...subscribed].filter((topic) => !assigned.has(topic)).sort();
}

export const missingTopicsText = (groupId: string, topics: readonly string[]): string =>
  `Group ${groupId} subscribes to ${topics.join(", ")}, which ${topics.length === 1 ? "does" : "do"} not exist. Create or restore the topic, or stop the group's consumers.`;

function oldestAgeOf(rows: readonly PartitionLag[]): number | null {
  const ages = rows.flatMap(({ lagMs }) => lagMs ?? []);
  return ages.length === 0 ? null : ages.reduce((most, age) => Math.max(most, age));
}

/** Returns the age of each topic's oldest unprocessed record, if it has waited for a minute or more. */
function agesOf(rows: readonly PartitionLag[]): ReadonlyMap<string, number> {
  const ages = new Map<string, number>();
  for (const { lagMs, topic } of rows) {
    if (lagMs !== null && lagMs >= STUCK_AFTER_MS) {
      ages.set(topic, Math.max(lagMs, ages.get(topic) ?? 0));
    }
  }
  return ages;
}

/** Returns the topics that will soon delete records which the group still needs. */
async function expiriesOf(
  sources: WorkSources,
  groupId: string,
  rows: readonly PartitionLag[],
  signal: AbortSignalLike,
): Promise<Pick<GroupHealth, "expiringTombstones" | "expiringTopics">> {
  const jobAges = agesOf(rows.filter(({ queue }) => queue !== undefined));
  const { keepUnfinished } =
    (jobAges.size > 0 &&
      (await sources.admin.queues.settings(groupId, { signal }).catch(() => undefined))) ||
    {};
  // By default, a queue keeps the jobs in its own topic, and holds other topics as a group does.
  const unkept = [...jobAges].filter(([topic]) => !(keepUnfinished ?? topic === groupId));
  const reader = keepUnfinished === false ? "expiring queue" : "group";
  const expiringTopics = await pastHalfOfRetention(sources, new Map(unkept), { reader, signal });
  // A group at the first offset has read no value that a tombstone could delete.
  const begun = rows.filter(({ committedOffset, queue }) => !queue && (committedOffset ?? 0) > 0);
  const expiringTombstones = await pastHalfOfDeleteRetention(sources, agesOf(begun), signal);
  return {
    ...(expiringTopics.length > 0 && { expiringTopics }),
    ...(expiringTombstones.length > 0 && { expiringTombstones }),
  };
}

type Findings = Pick<
  GroupHealth,
  | "failed"
  | "failingMs"
  | "longestRunMs"
  | "oldestWaiting"
  | "stall"
  | "stuck"
  | "unmoved"
  | "verdict"
>;

/** Puts the verdicts into the fields that `--json` has. */
function findingsOf(rows: readonly PartitionLag[], isQueue: boolean): Findings {
  const verdicts = verdictsOn(rows);
  const [verdict] = verdicts;
  const of = (...reasons: WaitReason[]): PartitionVerdict[] =>
    verdicts.filter(({ level, reason }) => level !== null && reasons.includes(reason));
  const rowsOf = (some: readonly PartitionVerdict[]): PartitionLag[] => [
    ...new Set(some.toSorted((one, other) => other.forMs - one.forMs).map(({ row }) => row)),
  ];
  const [[failing], [running]] = [of("failing"), of("running")];
  const common = {
    ...(verdict && { verdict }),
    ...(failing && { failingMs: failing.forMs }),
    ...(running && { longestRunMs: running.forMs }),
  };
  if (verdict?.level !== "stalled") {
    return { ...common, stall: null };
  }
  const stuck = rowsOf(of("retrying", "handling"));
  if (verdict.reason === "no-worker") {
    const [failed] = stuck.sort((one, other) => other.attempts - one.attempts);
    return {
      ...common,
      stall: "no-members",
      oldestWaiting: verdict.row,
      ...(failed && { failed }),
    };
  }
  const unmoved = rowsOf(verdicts.filter(({ level }) => level === "stalled"));
  const places = stuck.length > 0 ? { stuck } : { unmoved };
  return { ...common, stall: "no-progress", ...(!isQueue && places) };
}

/** @param sightings those of the group's earlier checks */
export async function checkGroup(
  sources: WorkSources,
  group: GroupSummary,
  sightings: Sightings,
  options: LagOptions,
): Promise<GroupHealth> {
  const { groupId, memberCount, state } = group;
  const { signal } = options;
  const [{ commits, isUncertain, rows }, missingTopics] = await Promise.all([
    measure(sources, group, sightings, options),
    memberCount === 0 ? [] : sources.admin.describeGroup(groupId, { signal }).then(missingTopicsOf),
  ]);
  const offline = rows.find(({ isOffline }) => isOffline);
  if (offline !== undefined) {
    throw new MillraceError("LEADER_NOT_AVAILABLE", `${nameOf(offline)} has no leader`);
  }
  const lag = rows.reduce((sum, row) => sum + row.lag, 0);
  const isQueue = rows.some(({ queue }) => queue !== undefined);
  const findings = findingsOf(rows, isQueue);
  const lateWarnings = lateWarningsOf(groupId, commits, options.nowMs);
  return {
    groupId,
    state,
    memberCount,
    topics: [...new Set(rows.map(({ topic }) => topic))],
    lag,
    lagMs: oldestAgeOf(rows),
    ...findings,
    ...(missingTopics.length > 0 && { stall: findings.stall ?? "missing-topic", missingTopics }),
    ...(lateWarnings.length > 0 && { lateWarnings }),
    ...(await expiriesOf(sources, groupId, rows, signal)),
    ...(await offsetExpiryOf(sources, { commits, isQueue, lag, memberCount }, options)),
    isQueue,
    ...(findings.stall === null && isUncertain && { isUncertain }),
    isEstimate: false,
    failure: null,
  };
}
