// Measures a group's lag in each partition, in records and in time, and collects the reasons why it waits.

import {
  currentWaits,
  STUCK_AFTER_MS,
  type Verdict,
  verdictsOf,
  type Wait,
} from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import type { GroupLag } from "../groups/group-progress.js";
import type { Commit } from "../groups/groups.js";
import {
  catchingUp,
  guessPartitionWaits,
  guessQueueWaits,
  type Sightings,
} from "./guessed-waits.js";
import type { PartitionLag, RecordWait } from "./partition-lag.js";
import { type GroupFacts, nameOf, type WorkSources } from "./work-sources.js";

export type PartitionVerdict = Verdict<RecordWait & { readonly row: PartitionLag }>;

/** Judges all waits of a group or a queue. The first result is the verdict on the whole. */
export const verdictsOn = (rows: readonly PartitionLag[]): PartitionVerdict[] =>
  verdictsOf(rows.flatMap((row) => row.waits.map((wait) => ({ ...wait, row }))));

export interface LagOptions {
  readonly nowMs: number;
  readonly signal: AbortSignalLike;
  /** Runs the reading of record ages under a time limit; ages that are missing stay unknown. */
  readonly withAgeLimit: <Result>(
    read: (signal: AbortSignalLike) => Promise<Result>,
  ) => Promise<Result>;
}

export interface Measured {
  readonly rows: readonly PartitionLag[];
  readonly commits: readonly Commit[];
  /** A partition has had no commit for a minute, and the age of its records is unknown. */
  readonly isUncertain: boolean;
}

interface Place {
  readonly row: PartitionLag;
  readonly commit: Commit | undefined;
  readonly standingMs: number;
  /** False if the lag is only transaction markers and rolled-back records, or jobs that have begun. */
  readonly isWaiting: boolean;
}

export async function measure(
  sources: WorkSources,
  { groupId, memberCount }: { readonly groupId: string; readonly memberCount: number },
  sightings: Sightings,
  options: LagOptions,
): Promise<Measured> {
  const { nowMs, signal } = options;
  const lags = await sources.admin.groupLag(groupId, { signal, allowOffline: true });
  const facts = await sources.brokers.group(groupId, signal);
  const places = await placesOf(sources, lags, facts, options);
  // A queue makes progress behind a slow job, so any commit counts there.
  const names = places.map(
    ({ commit, isWaiting, row }) =>
      `${nameOf(row)}@${isWaiting ? (row.queue ? commit?.committedAtMs : row.committedOffset) : "none"}`,
  );
  const seen = sightings.waitedMs(names, nowMs);
  const rows = places.map(({ isWaiting, row }, index) => {
    const seenMs = isWaiting ? (seen[index] as number) : 0;
    return seenMs > (row.waitedMs ?? 0) ? { ...row, waitedMs: seenMs } : row;
  });
  const isAbandoned = !sightings.isAdvancing(rows, nowMs) && memberCount === 0;
  const busyMembers = catchingUp(rows);
  const waits = rows.some(({ queue }) => queue)
    ? await waitsOfQueue(sources, { groupId, memberCount }, rows, signal)
    : places.map((place, index) =>
        place.isWaiting
          ? waitsOfPartition({ ...place, row: rows[index] as PartitionLag }, facts, {
              isAbandoned,
              busyMembers,
            })
          : [],
      );
  return {
    rows: rows.map((row, index) => ({ ...row, waits: waits[index] ?? [] })),
    commits: facts.commits,
    isUncertain: places.some(
      ({ isWaiting, row, standingMs }) =>
        isWaiting && row.lagMs === null && standingMs >= STUCK_AFTER_MS,
    ),
  };
}

async function placesOf(
  { recordTimes }: WorkSources,
  lags: readonly GroupLag[],
  facts: GroupFacts,
  { nowMs, withAgeLimit }: LagOptions,
): Promise<Place[]> {
  const ranges = lags
    .filter(({ lag, queue }) => lag > 0 && queue === undefined)
    .map(({ endOffset: end, lag, partition, topic }) => ({
      topic,
      partition,
      offset: end - lag,
      end,
    }));
  const times = await withAgeLimit((limit) => recordTimes(ranges, limit));
  const commits = new Map(facts.commits.map((each) => [nameOf(each), each]));
  return lags.map((lag) => {
    const { queue } = lag;
    const time = queue ? queue.oldestTimestamp : times.get(nameOf(lag));
    const lagMs = (time ?? -1) < 0 ? null : Math.max(0, nowMs - (time as number));
    const commit = commits.get(nameOf(lag));
    // Without the coordinator's figure, the offset has stood at least since its last commit.
    const { attempts = 0, failedOffset = null, isList, sinceMs } = commit?.standstill ?? {};
    const standingMs = Math.max(0, nowMs - (sinceMs ?? commit?.committedAtMs ?? nowMs));
    const { busyMs = 0, isPaused = false, offset = -1 } = facts.reportOf(lag).held ?? {};
    const row = {
      ...lag,
      lagMs,
      // An old record proves no stall while the offset moves: the group is catching up.
      waitedMs: lagMs === null ? null : Math.min(lagMs, standingMs),
      failedOffset: attempts > 0 && !isList ? failedOffset : null,
      attempts,
      ...(busyMs > 0 && { busyMs }),
      ...(offset >= 0 && { busyOffset: offset }),
      ...(isPaused && { isPaused }),
      waits: [],
    };
    return { row, commit, standingMs, isWaiting: (queue?.waiting ?? lag.lag) > 0 && time !== null };
  });
}

function waitsOfPartition(
  { commit, row, standingMs }: Place,
  facts: GroupFacts,
  group: { readonly isAbandoned: boolean; readonly busyMembers: ReadonlySet<string | null> },
): RecordWait[] {
  const report = facts.reportOf(row);
  const { ageMs = 0, memberForMs = 0, waits: stated = [] } = report.stated ?? {};
  const waitedMs = row.waitedMs ?? 0;
  const waits: RecordWait[] = currentWaits(stated, ageMs, { standingMs, waitedMs }).map(
    ({ attempts, forMs, offset, reason }) => ({ reason, forMs, offset, attempts }),
  );
  // A member that keeps crashing never lives long enough to notice a wait.
  const isTrusted =
    ageMs < STUCK_AFTER_MS &&
    (memberForMs >= STUCK_AFTER_MS || waits.some(({ reason }) => reason === "gathering"));
  if (group.isAbandoned) {
    waits.push({ reason: "no-worker", forMs: row.lagMs ?? 0 });
  } else if (!isTrusted) {
    waits.push(...guessPartitionWaits(row, report, group.busyMembers));
  }
  // The commit speaks for earlier members too. A present one may count its first attempt beforehand.
  const isStated = waits.some(
    ({ forMs, reason }) => reason === "retrying" && forMs >= STUCK_AFTER_MS,
  );
  if (row.attempts > (report.stated ? 1 : 0) && !row.isPaused && !isStated) {
    const isKnown = commit?.standstill?.isList !== undefined;
    const culprit = isKnown && { offset: row.failedOffset ?? -1 };
    waits.push({ reason: "retrying", forMs: waitedMs, attempts: row.attempts, ...culprit });
  }
  return waits;
}

async function waitsOfQueue(
  { admin, brokers }: WorkSources,
  { groupId, memberCount }: { readonly groupId: string; readonly memberCount: number },
  rows: readonly PartitionLag[],
  signal: AbortSignalLike,
): Promise<readonly (readonly Wait[])[]> {
  // A queue whose jobs all fail at their only attempt has workers, and may have no lag.
  if (memberCount === 0 && rows.every(({ lag }) => lag === 0)) {
    return [];
  }
  const facts = await brokers.queue(groupId, signal);
  if ([...facts.values()].some(({ waits }) => waits)) {
    return rows.map((row) => facts.get(nameOf(row))?.waits ?? []);
  }
  if (rows.every(({ lag }) => lag === 0)) {
    return [];
  }
  const settings = await admin.queues.settings(groupId, { signal }).catch(() => ({}));
  return guessQueueWaits(rows, facts, settings, memberCount);
}
