// The lag of a consumer group in each partition, and the reasons why its records wait. Pure.
//
// This is the only place that guesses a reason. It does so from offsets, where no owner states one: for
// Kafka's clients, and for a member that is absent or new.

import type { GroupFacts } from "@millrace/groups";
import {
  currentWaits,
  knownWaits,
  type PartitionWork,
  STUCK_AFTER_MS,
  type Wait,
} from "@millrace/protocol";
import { partitionKey } from "../../util/partition-map.js";
import type { Place, SurveyedGroup } from "./places.js";
import { deletedIn } from "./places.js";

type RecordWait = PartitionWork["waits"][number] & Wait;
type Report = NonNullable<GroupFacts["offsets"]["reports"]>[number];
type Standstill = NonNullable<GroupFacts["offsets"]["standstills"]>[number];

export interface Standing {
  readonly row: PartitionWork;
  /** The part of the row's waits that its member has stated. */
  readonly stated: readonly RecordWait[];
  /** The row has had no commit for a minute, and the age of its records is unknown. */
  readonly isUncertain: boolean;
}

const waitOf = (reason: Wait["reason"], forMs: number): RecordWait => ({
  reason,
  forMs,
  offset: null,
  attempts: null,
});

/** Returns a row with the lag alone. */
export function lagRow(place: Place): PartitionWork {
  const { commit, measure, memberId, partition, topic } = place;
  return {
    topic,
    partition,
    committedOffset: commit?.offset ?? null,
    endOffset: measure?.endOffset ?? commit?.offset ?? 0,
    lag: measure?.lag ?? 0,
    deleted: deletedIn(place) || undefined,
    memberId,
    metadata: commit?.metadata ?? null,
    isOffline: measure === undefined,
    lagMs: measure?.ageMs ?? null,
    waitedMs: null,
    failedOffset: null,
    attempts: 0,
    busyMs: 0,
    busyOffset: -1,
    isPaused: false,
    queue: null,
    waits: [],
  };
}

const byPartition = ({ held, stated }: Report) => ({
  stated,
  held: Map.groupBy(held, partitionKey),
  waits: Map.groupBy(knownWaits(stated?.waits ?? []), partitionKey),
});

/** A partition with records to process, and what the coordinator knows about it. */
interface Observed {
  readonly row: PartitionWork;
  readonly stated: readonly RecordWait[];
  readonly standingMs: number;
  readonly report: Report["stated"];
  /** Whether the committed attempts were those of a list; undefined if that is unknown. */
  readonly isList: boolean | undefined;
}

function observe(
  place: Place,
  standstill: Standstill | undefined,
  member: ReturnType<typeof byPartition> | undefined,
  nowMs: number,
): Observed {
  const { attempts = 0, failedOffset = -1, isList, sinceMs } = standstill ?? {};
  const { ageMs = 0, memberForMs = 0 } = member?.stated ?? {};
  const {
    busyMs = 0,
    isPaused = false,
    offset = -1,
  } = member?.held.get(partitionKey(place))?.[0] ?? {};
  const standingMs = sinceMs === undefined ? memberForMs : Math.max(0, Math.round(nowMs - sinceMs));
  // An old record proves no stall while the offset moves: the group is catching up.
  const waitedMs = Math.min(place.measure?.waitMs ?? 0, standingMs);
  const row = lagRow(place);
  Object.assign(row, {
    waitedMs: row.lagMs === null ? null : waitedMs,
    failedOffset: attempts > 0 && !isList ? failedOffset : null,
    attempts,
    busyMs,
    busyOffset: offset,
    isPaused,
  });
  const waits = member?.waits.get(partitionKey(place)) ?? [];
  const stated = currentWaits(waits, ageMs, { standingMs, waitedMs }).map(
    ({ attempts, forMs, offset, reason }) => ({ reason, forMs, offset, attempts }),
  );
  return { row, stated, standingMs, report: member?.stated, isList };
}

function guessedWaits({ report, row, stated }: Observed, isCatchingUp: boolean): RecordWait[] {
  const { ageMs = 0, memberForMs = 0 } = report ?? {};
  // A member that keeps crashing never lives long enough to notice a wait.
  const isTrusted =
    ageMs < STUCK_AFTER_MS &&
    (memberForMs >= STUCK_AFTER_MS || stated.some(({ reason }) => reason === "gathering"));
  if (isTrusted) {
    return [];
  }
  if (row.isPaused) {
    return [waitOf("consumer-paused", row.waitedMs ?? 0)];
  }
  return [
    waitOf(isCatchingUp ? "awaiting-turn" : "unexplained", row.waitedMs ?? 0),
    ...(row.busyMs > 0 ? [{ ...waitOf("handling", row.busyMs), offset: row.busyOffset }] : []),
  ];
}

/** The commit speaks for earlier members too. A present one may count its first attempt beforehand. */
function committedWaits({ isList, report, row, stated }: Observed): RecordWait[] {
  const { attempts, failedOffset, isPaused, waitedMs } = row;
  const isStated = stated.some((it) => it.reason === "retrying" && it.forMs >= STUCK_AFTER_MS);
  const offset = isList === undefined ? null : (failedOffset ?? -1);
  return attempts > (report ? 1 : 0) && !isPaused && !isStated
    ? [{ ...waitOf("retrying", waitedMs ?? 0), attempts, offset }]
    : [];
}

export function standingsOf({ facts, places }: SurveyedGroup, nowMs: number): Standing[] {
  const { reports = [], standstills = [] } = facts.offsets;
  const members = new Map<string | null, ReturnType<typeof byPartition>>(
    reports.map((report) => [report.memberId, byPartition(report)]),
  );
  const stills = new Map(standstills.map((it) => [partitionKey(it), it]));
  const all = places.map((place) =>
    observe(place, stills.get(partitionKey(place)), members.get(place.memberId), nowMs),
  );
  // These members work through an old backlog, so their other partitions may wait for their turn.
  const catchingUp = new Set(
    all
      .filter(
        ({ row }) => (row.lagMs ?? 0) >= STUCK_AFTER_MS && (row.waitedMs ?? 0) < STUCK_AFTER_MS,
      )
      .map(({ row }) => row.memberId),
  );
  return all.map((observed, index) => {
    const { row, standingMs, stated } = observed;
    if (places[index]?.measure?.hasRecord !== true) {
      return { row, stated: [], isUncertain: false };
    }
    const unstated =
      facts.description.members.length === 0
        ? [waitOf("no-worker", row.lagMs ?? 0)]
        : guessedWaits(observed, row.memberId !== null && catchingUp.has(row.memberId));
    const waits = [...stated, ...unstated, ...committedWaits(observed)];
    const isUncertain = row.lagMs === null && standingMs >= STUCK_AFTER_MS;
    return { row: { ...row, waits }, stated, isUncertain };
  });
}
