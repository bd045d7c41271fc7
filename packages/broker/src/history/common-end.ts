// The one check of a position that is kept outside a log: is it still in the log's history, and if
// not, where do the two part? Branches show the forks between clusters, and leader epochs show those
// within one (ADR 30). Pure.

import { type ComparedLog, divergence } from "../replication/follower-step.js";
import { BRANCHES_MAX, type Branch, type Stamp } from "./stamp.js";
import type { TopicBranch } from "./topic-history.js";

export interface KeptPosition {
  readonly offset: number;
  /** The leader epoch of the record before `offset`; -1 if it is unknown. */
  readonly leaderEpoch: number;
  /** Undefined for a position from a release without stamps. */
  readonly stamp: Stamp | undefined;
}

export interface LogHistory {
  readonly log: ComparedLog;
  readonly logId: string;
  /** The logs whose leader epochs this one has inherited. */
  readonly restoredFrom: readonly string[];
  readonly branches: readonly (Branch & Pick<TopicBranch, "kind"> & { readonly end: number })[];
  /** A mirror has copied records into the log, under its own leader epochs. */
  readonly isCopy: boolean;
  /** The offset from which this cluster's producers have written a copy; infinite before that. */
  readonly ownStart: number;
}

/**
 * Returns the offset up to which the position's history and the log's are one. The position is valid
 * if that is its own offset. The log's start and end play no part.
 */
export function commonEnd(position: KeptPosition, history: LogHistory): number {
  const { leaderEpoch, offset, stamp } = position;
  const { branches, logId, restoredFrom } = history;
  if (stamp === undefined) {
    return unstampedEnd(position, history);
  }
  if (stamp.logId === logId && leaderEpoch >= 0) {
    // A reader may have followed this log into a later branch, with its earlier stamp. Only the
    // transactions that such a branch has aborted are a fork that the epochs do not show.
    const newest = branches.findIndex(({ id }) => id === stamp.branches.at(-1)?.id);
    const aborting = branches.slice(newest + 1).filter(({ end }) => offset <= end);
    return Math.min(epochEnd(position, history), firstStart(aborting));
  }
  const byEpochs = restoredFrom.includes(stamp.logId) ? epochEnd(position, history) : offset;
  return Math.min(byEpochs, branchEnd(stamp.branches, branches));
}

/** Whether the leader epochs of positions with this stamp count in the log. */
export const knowsEpochsOf = ({ logId }: Stamp, history: LogHistory): boolean =>
  logId === history.logId || history.restoredFrom.includes(logId);

function epochEnd({ leaderEpoch, offset }: KeptPosition, { log }: LogHistory): number {
  const end = divergence(log, { fetchOffset: offset, lastFetchedEpoch: leaderEpoch });
  return Math.min(offset, end?.endOffset ?? offset);
}

const firstStart = (branches: readonly Branch[]): number =>
  branches.reduce((least, { start }) => Math.min(least, start), Number.POSITIVE_INFINITY);

/** Two histories part where either leaves their newest common branch. */
function branchEnd(kept: readonly Branch[], own: readonly Branch[]): number {
  const keptAt = kept.findLastIndex(({ id }) => own.some((branch) => branch.id === id));
  if (keptAt < 0 && kept.length >= BRANCHES_MAX) {
    // The stamp may have left out the branch at which the two part.
    return 0;
  }
  const ownAt = own.findIndex(({ id }) => id === kept[keptAt]?.id);
  return firstStart([...kept.slice(keptAt + 1), ...own.slice(ownAt + 1)]);
}

/** Such a position is older than every forced branch, and its epoch may be any cluster's. */
function unstampedEnd(position: KeptPosition, history: LogHistory): number {
  const { branches, isCopy, ownStart } = history;
  const { offset } = position;
  const forcedAt = branches.findIndex(({ kind }) => kind === "forced");
  const end = Math.min(offset, firstStart(forcedAt < 0 ? [] : branches.slice(forcedAt)));
  const byEpochs = epochEnd(position, history);
  if (byEpochs === offset || !isCopy) {
    return Math.min(end, byEpochs);
  }
  const unplanned = branches.filter(({ kind }) => kind !== "planned");
  return Math.min(end, firstStart(unplanned), Math.max(ownStart, byEpochs));
}
