// Decides among the entries that share a name. The decision depends only on the entries that still
// wait, so it is the same after a compaction, on a new leader, in a restore and on a mirror.

import type { EntryHead } from "./entry.js";

export interface Verdict {
  /** The record or receipt that has the id. */
  readonly holder: EntryHead | undefined;
  /** The entries to finish. A crash may keep any prefix of their tombstones. */
  readonly losers: readonly Loser[];
}

export interface Loser {
  readonly entry: EntryHead;
  readonly outcome?: "cancelled" | "duplicate";
}

export interface Circumstances {
  readonly nowMs: number;
  /** Whether the record may have reached its topic already. */
  hasLeft(entry: EntryHead): boolean;
}

/** The leader wrote an entry with an origin for the id's holder, so that entry precedes all sends. */
const rankOf = ({ label }: EntryHead): number => (label?.origin ? 0 : 1);

/** Applies the sends and cancellations of one record id in the order of the log. */
export function judgeRecords(
  entries: readonly EntryHead[],
  { hasLeft, nowMs }: Circumstances,
): Verdict {
  const losers: Loser[] = [];
  let holder: EntryHead | undefined;
  for (const entry of entries.toSorted((a, b) => rankOf(a) - rankOf(b) || a.offset - b.offset)) {
    const kind = entry.label?.kind;
    if (kind === "cancellation") {
      if (holder?.label?.kind === "record" && !hasLeft(holder)) {
        losers.push({ entry: holder, outcome: "cancelled" });
        holder = undefined;
      }
      losers.push({ entry });
    } else if (kind === "receipt") {
      holder ??= entry.dueAtMs > nowMs ? entry : undefined;
    } else if (holder === undefined) {
      holder = entry;
    } else if (!hasLeft(entry)) {
      losers.push({ entry, outcome: "duplicate" });
    }
  }
  return { holder, losers };
}

/** The newest of the schedules with one id and one topic stays. */
export function judgeSchedules(entries: readonly EntryHead[]): Verdict {
  const isReplaced = ({ offset, topicId }: EntryHead): boolean =>
    entries.some((other) => other.topicId === topicId && other.offset > offset);
  return { holder: undefined, losers: entries.filter(isReplaced).map((entry) => ({ entry })) };
}
