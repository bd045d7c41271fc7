// The lag of a consumer group in records and in time, and whether the group has stalled.

import { type GroupWork, pasteable, type WaitReason } from "@millrace/protocol";
import { counted } from "@millrace/runtime";
import type { GroupListing } from "../groups/groups.js";
import {
  nameOf,
  type PartitionLag,
  type PartitionVerdict,
  partitionLagOf,
  verdictsOn,
} from "./partition-lag.js";
import { lateRecordsText } from "./wait-texts.js";

/** Health names late records for this long. */
const LATE_RECORDS_MS = 86_400_000;

/** The coming expiry of an idle group's offsets. */
export interface OffsetExpiry {
  /** The time until the offsets may expire; 0 if they may expire now. */
  readonly inMs: number;
  /** True if they expire by their age alone, whatever records the topics still have. */
  readonly isByAge: boolean;
}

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
  /** The offsets that were deleted before the group had read them. Absent if there is none. */
  readonly deleted?: number;
  /** Set if a partition has more than one such offset. A single one may be a transaction's marker. */
  readonly hasLostRecords?: true;
  /** Set if `lag` lacks topics that the user may not describe. */
  readonly hasHiddenTopics?: true;
  /** A field of `--json`: every group is measured. */
  readonly isEstimate: false;
  /** The age of the oldest unprocessed record; null if there is none or it cannot be read. */
  readonly lagMs: number | null;
  /** The reason why the group does not process its records; null if the group works or is idle. */
  readonly stall: "no-members" | "no-progress" | "missing-topic" | "ended-hold" | null;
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

export const missingTopicsText = (groupId: string, topics: readonly string[]): string =>
  `Group ${groupId} subscribes to ${topics.join(", ")}, which ${topics.length === 1 ? "does" : "do"} not exist. Create or restore the topic, or stop the group's consumers.`;

/** Returns a lag as lists show it, such as "12", "≥12" or "unknown". */
export function lagText(
  { hasHiddenTopics, lag }: Pick<GroupHealth, "lag"> & { readonly hasHiddenTopics?: boolean },
  countText: (count: number) => string,
): string {
  return lag === null || (hasHiddenTopics && lag === 0)
    ? "unknown"
    : `${hasHiddenTopics ? "≥" : ""}${countText(lag)}`;
}

export const deletedText = (groupId: string, deleted: number): string =>
  `Retention or a trim has deleted up to ${counted(deleted, "record")} that ${groupId} had not read. Its lag does not include them.`;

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

export const uncheckedGroup = (
  { groupId, memberCount, state }: GroupSummary,
  failure: string,
): GroupHealth => ({
  groupId,
  state,
  memberCount,
  topics: [],
  lag: null,
  isEstimate: false,
  lagMs: null,
  stall: null,
  failure,
});

/** @param isAdvancing the group commits without members, as consumers do that assign their own partitions */
export function healthOf(work: GroupWork, nowMs: number, isAdvancing: boolean): GroupHealth {
  const { expiringTombstones, expiringTopics, groupId, lag, lagMs, memberCount } = work;
  const { missingTopics, offsetExpiry, state, topics } = work;
  const offline = work.partitions.find(({ isOffline }) => isOffline);
  if (offline !== undefined) {
    const causes = "is missing, does not respond, or runs an older release";
    return uncheckedGroup(work, `the leader of ${nameOf(offline)} ${causes}`);
  }
  const isQueue = work.type === "share";
  const rows = work.partitions
    .map(partitionLagOf)
    .map((row) =>
      isAdvancing && !isQueue
        ? { ...row, waits: row.waits.filter(({ reason }) => reason !== "no-worker") }
        : row,
    );
  const findings = findingsOf(rows, isQueue);
  const stall =
    findings.stall ??
    (missingTopics.length > 0 ? "missing-topic" : work.hasEndedHold ? "ended-hold" : null);
  const lateWarnings = work.late
    .filter(({ lastAtMs }) => nowMs - lastAtMs < LATE_RECORDS_MS)
    .map(
      (late) =>
        `Application ${groupId}: ${lateRecordsText(late, nowMs)} Its log says by how much. Raise graceMs, or keep such records with late(topic). To count them: ${pasteable`millrace streams describe ${groupId}`}`,
    );
  return {
    groupId,
    state,
    memberCount,
    topics,
    lag,
    ...(work.deleted !== undefined && { deleted: work.deleted }),
    ...(rows.some(({ deleted = 0 }) => deleted > 1) && { hasLostRecords: true }),
    ...(work.hasHiddenTopics && { hasHiddenTopics: true }),
    lagMs,
    ...findings,
    stall,
    ...(missingTopics.length > 0 && { missingTopics }),
    ...(lateWarnings.length > 0 && { lateWarnings }),
    ...(expiringTopics.length > 0 && { expiringTopics }),
    ...(expiringTombstones.length > 0 && { expiringTombstones }),
    ...(offsetExpiry && { offsetExpiry }),
    isQueue,
    ...(findings.stall === null && work.isUncertain && { isUncertain: true }),
    isEstimate: false,
    failure: null,
  };
}
