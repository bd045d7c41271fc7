// The lag of a consumer group in records and in time, and whether the group has stalled.

import { MillraceError } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import type { GroupLag } from "../groups/group-progress.js";
import type { Commit, GroupDescription, GroupListing } from "../groups/groups.js";
import {
  type OffsetExpiry,
  offsetExpiryOf,
  pastHalfOfDeleteRetention,
  pastHalfOfRetention,
} from "./expiry-warnings.js";
import {
  hasFailedLong,
  type PartitionLag,
  type QueueStandstill,
  STUCK_AFTER_MS,
  standstillOf,
  stuckPartitions,
  waitsForItsTurn,
} from "./stuck-work.js";
import { type MemberReports, nameOf, type WorkSources } from "./work-sources.js";

export type GroupSummary = Pick<GroupListing, "groupId" | "state" | "memberCount">;

export interface GroupHealth extends GroupSummary, QueueStandstill {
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
  /** Set when the group has been idle for half of the time after which its offsets can expire. */
  readonly offsetExpiry?: OffsetExpiry;
  /** Absent if the group was not checked. */
  readonly isQueue?: boolean;
  /** The reason why the group could not be checked. */
  readonly failure: string | null;
  /** Set when a stall is possible, but the age of the waiting records could not be read. */
  readonly isUncertain?: true;
}

const olderOf = <Row extends PartitionLag>(one: Row, other: Row): Row =>
  (other.lagMs ?? 0) > (one.lagMs ?? 0) ? other : one;

/** Running and delayed records of a queue wait for no worker. */
const isWaiting = ({ lag, queue }: GroupLag): boolean =>
  queue === undefined ? lag > 0 : queue.waiting > 0 && queue.oldestTimestamp !== null;

/** Workers renew the locks of their jobs, so a long job is work and no stall. */
function areWorkersBusy(rows: readonly GroupLag[], memberCount: number): boolean {
  const running = rows.reduce((sum, { queue }) => sum + (queue?.running ?? 0), 0);
  return memberCount > 0 && running >= memberCount;
}

interface Measured {
  readonly rows: readonly PartitionLag[];
  readonly times: ReadonlyMap<string, number | null>;
  readonly commits: readonly Commit[];
  readonly reports: MemberReports;
}

const noReports: MemberReports = { memberIds: new Set(), held: new Map() };

export interface LagOptions {
  readonly nowMs: number;
  readonly signal: AbortSignalLike;
  /** Runs the reading of record ages under a time limit; ages that are missing stay unknown. */
  readonly withAgeLimit: <Result>(
    read: (signal: AbortSignalLike) => Promise<Result>,
  ) => Promise<Result>;
}

async function measure(
  { admin, brokers, recordTimes }: WorkSources,
  groupId: string,
  { nowMs, signal, withAgeLimit }: LagOptions,
): Promise<Measured> {
  const lags = await admin.groupLag(groupId, { signal, allowOffline: true });
  const commits = await brokers.commits(groupId, signal);
  const isOwed = lags.some(({ lag, memberId, queue }) => lag > 0 && memberId !== null && !queue);
  const reports = isOwed ? await brokers.reports(groupId, signal) : noReports;
  const waiting = lags
    .filter(({ lag, queue }) => lag > 0 && queue === undefined)
    .map(({ endOffset: end, lag, partition, topic }) => ({
      topic,
      partition,
      offset: end - lag,
      end,
    }));
  const times = await withAgeLimit((limit) => recordTimes(waiting, limit));
  const commitsByName = new Map(commits.map((each) => [nameOf(each), each]));
  const rows = lags.map((row) => {
    const timestamp = row.queue?.oldestTimestamp ?? times.get(nameOf(row)) ?? -1;
    const lagMs = timestamp < 0 ? null : Math.max(0, nowMs - timestamp);
    const commit = commitsByName.get(nameOf(row));
    // An old record proves no stall while the offset moves: the group is catching up.
    const waitedMs = lagMs === null ? null : Math.min(lagMs, standstillMs(commit, nowMs));
    const { attempts = 0, failedOffset = null } = commit?.standstill ?? {};
    const { busyMs = 0, isPaused = false, offset = -1 } = reports.held.get(nameOf(row)) ?? {};
    return {
      ...row,
      lagMs,
      waitedMs,
      failedOffset: attempts > 0 ? failedOffset : null,
      attempts,
      ...(busyMs > 0 && { busyMs }),
      ...(offset >= 0 && { busyOffset: offset }),
      ...(isPaused && { isPaused }),
    };
  });
  return { rows, times, commits, reports };
}

/** Without the coordinator's figure, the offset has stood at least since its last commit. */
const standstillMs = (commit: Commit | undefined, nowMs: number): number =>
  Math.max(0, nowMs - (commit?.standstill?.sinceMs ?? commit?.committedAtMs ?? nowMs));

/** Returns the group's lag in each partition, in records and in time. */
export async function partitionLags(
  sources: WorkSources,
  groupId: string,
  options: LagOptions,
): Promise<readonly PartitionLag[]> {
  return (await measure(sources, groupId, options)).rows;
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

/** Returns how long a queue's pause or rate limit makes a partition wait for its turn. */
async function intendedWaitMs(
  { admin }: WorkSources,
  groupId: string,
  waiting: readonly GroupLag[],
  signal: AbortSignalLike,
): Promise<number> {
  if (waiting.every(({ queue }) => queue === undefined)) {
    return 0;
  }
  // Without the settings, as from an older broker, the stall is reported.
  const settings = await admin.queues.settings(groupId, { signal }).catch(() => undefined);
  if (settings?.paused === true) {
    return Number.POSITIVE_INFINITY;
  }
  const limit = settings?.rateLimit;
  return limit ? (waiting.length * limit.perMs) / limit.max : 0;
}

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
  // Retention deletes unfinished jobs too, also those of a queue that is paused, limited or busy.
  const jobs = rows.filter(({ queue }) => queue !== undefined);
  // A group at the first offset has read no value that a tombstone could delete.
  const begun = rows.filter(({ committedOffset, queue }) => !queue && (committedOffset ?? 0) > 0);
  const expiringTopics = await pastHalfOfRetention(sources, agesOf(jobs), signal);
  const expiringTombstones = await pastHalfOfDeleteRetention(sources, agesOf(begun), signal);
  const losesJobs =
    expiringTopics.length > 0 &&
    (await sources.admin.queues.settings(groupId, { signal }).catch(() => undefined))
      ?.keepUnfinished !== true;
  return {
    ...(losesJobs && { expiringTopics }),
    ...(expiringTombstones.length > 0 && { expiringTombstones }),
  };
}

/** Returns the partition with the most failed attempts, if it has not moved for a minute. */
export const failedPartition = (rows: readonly PartitionLag[]): PartitionLag | undefined =>
  rows.filter(hasFailedLong).sort((one, other) => other.attempts - one.attempts)[0];

/** A paused queue is not failing: its retries wait for the user. */
async function queueStandstill(
  { admin, brokers }: WorkSources,
  groupId: string,
  signal: AbortSignalLike,
): Promise<QueueStandstill> {
  const { failingMs, ...rest } = standstillOf(await brokers.queueActivity(groupId, signal));
  const isFailing =
    failingMs !== undefined && !(await admin.queues.settings(groupId, { signal })).paused;
  return isFailing ? { ...rest, failingMs } : rest;
}

type WaitingPartition = PartitionLag & { readonly waitedMs: number };

/** Returns the partitions that have waited for a minute, and not merely for their turn. */
function unmovedOf(
  waiting: readonly WaitingPartition[],
  { reports, rows }: Measured,
  commitsByName: ReadonlyMap<string, Commit>,
  nowMs: number,
): WaitingPartition[] {
  const long = waiting.filter(({ waitedMs }) => waitedMs >= STUCK_AFTER_MS);
  const longNames = new Set(long.map(nameOf));
  const moving = rows.filter((row) => {
    const commit = commitsByName.get(nameOf(row));
    return commit && !longNames.has(nameOf(row)) && standstillMs(commit, nowMs) < STUCK_AFTER_MS;
  });
  const progress = { moving, reporting: reports.memberIds };
  return long.filter((row) => row.queue || !waitsForItsTurn(row, progress));
}

/** Checks one group repeatedly. Earlier checks reveal stalls that a single check cannot see. */
export class GroupCheck {
  readonly #sources: WorkSources;
  /** The time since which each `topic-partition@offset` has been seen waiting. */
  #waitingSince = new Map<string, number>();
  #committed = new Map<string, number>();
  #advancedAtMs = Number.NEGATIVE_INFINITY;

  constructor(sources: WorkSources) {
    this.#sources = sources;
  }

  async check(group: GroupSummary, options: LagOptions): Promise<GroupHealth> {
    const { groupId, memberCount, state } = group;
    const { nowMs, signal } = options;
    const [measured, missingTopics] = await Promise.all([
      measure(this.#sources, groupId, options),
      memberCount === 0
        ? []
        : this.#sources.admin.describeGroup(groupId, { signal }).then(missingTopicsOf),
    ]);
    const { commits, rows } = measured;
    const offline = rows.find(({ isOffline }) => isOffline);
    if (offline !== undefined) {
      throw new MillraceError("LEADER_NOT_AVAILABLE", `${nameOf(offline)} has no leader`);
    }
    const commitsByName = new Map(commits.map((each) => [nameOf(each), each]));
    const waiting = this.#observe(measured, commitsByName, nowMs);
    const unmoved = unmovedOf(waiting, measured, commitsByName, nowMs);
    const longestWaitMs = unmoved.reduce((most, { waitedMs }) => Math.max(most, waitedMs), 0);
    const mayHaveWaitedLong = waiting.some(
      (row) =>
        row.lagMs === null && standstillMs(commitsByName.get(nameOf(row)), nowMs) >= STUCK_AFTER_MS,
    );
    const stuck = stuckPartitions(waiting);
    // Consumers that assign partitions themselves commit without being members.
    const isAbandoned = memberCount === 0 && nowMs - this.#advancedAtMs >= STUCK_AFTER_MS;
    const hasWaitedLong =
      !areWorkersBusy(rows, memberCount) &&
      longestWaitMs >= STUCK_AFTER_MS &&
      longestWaitMs >=
        STUCK_AFTER_MS + (await intendedWaitMs(this.#sources, groupId, waiting, signal));
    const isStuck = hasWaitedLong || stuck.length > 0;
    const stall = isAbandoned && waiting.length > 0 ? "no-members" : isStuck ? "no-progress" : null;
    const expiries = await expiriesOf(this.#sources, groupId, rows, signal);
    const lag = rows.reduce((sum, row) => sum + row.lag, 0);
    const isQueue = rows.some(({ queue }) => queue !== undefined);
    const hasBegunJobs = rows.some(({ queue }) => queue && queue.running + queue.delayed > 0);
    const failed = stall === "no-members" ? failedPartition(waiting) : undefined;
    const offsetExpiry = await offsetExpiryOf(
      this.#sources,
      { commits, isQueue, lag, memberCount },
      options,
    );
    return {
      groupId,
      state,
      memberCount,
      topics: [...new Set(rows.map(({ topic }) => topic))],
      lag,
      lagMs: oldestAgeOf(rows),
      stall,
      ...(missingTopics.length > 0 && { stall: stall ?? "missing-topic", missingTopics }),
      ...(stuck.length > 0 && { stuck }),
      ...(stall === "no-progress" && stuck.length === 0 && !isQueue && { unmoved }),
      ...(stall === "no-members" && { oldestWaiting: waiting.reduce(olderOf) }),
      ...(failed && { failed }),
      ...(hasBegunJobs &&
        memberCount > 0 &&
        (await queueStandstill(this.#sources, groupId, signal))),
      ...expiries,
      ...offsetExpiry,
      isQueue,
      ...(stall === null && mayHaveWaitedLong && { isUncertain: true }),
      isEstimate: false,
      failure: null,
    };
  }

  /** Notes what has moved since the last check. Returns the partitions in which records wait. */
  #observe(
    { commits, rows, times }: Measured,
    commitsByName: ReadonlyMap<string, Commit>,
    nowMs: number,
  ): WaitingPartition[] {
    if (commits.some((each) => each.offset > (this.#committed.get(nameOf(each)) ?? each.offset))) {
      this.#advancedAtMs = nowMs;
    }
    this.#committed = new Map(commits.map((each) => [nameOf(each), each.offset]));
    const waitingSince = new Map<string, number>();
    const waiting = rows
      // Transaction markers and rolled-back records count as lag, but they wait for no consumer.
      .filter((row) => isWaiting(row) && !row.isPaused && times.get(nameOf(row)) !== null)
      .map((row) => {
        // A queue makes progress behind a slow record, so any commit counts there.
        const mark = row.queue
          ? commitsByName.get(nameOf(row))?.committedAtMs
          : row.committedOffset;
        const place = `${nameOf(row)}@${mark}`;
        const seenAtMs = this.#waitingSince.get(place) ?? nowMs;
        waitingSince.set(place, seenAtMs);
        return { ...row, waitedMs: Math.max(row.waitedMs ?? 0, nowMs - seenAtMs) };
      });
    this.#waitingSince = waitingSince;
    return waiting;
  }
}
