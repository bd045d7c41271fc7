// Decides among the entries that share a name. The decision depends only on the entries that still
// wait, so it is the same after a compaction, on a new leader, in a restore and on a mirror. A receipt
// is only a hint: the topic decides whether a delivered id is still taken.

import { copyOriginOf, type JobRecord } from "@millrace/protocol";
import { type EntryHead, isCancellationNote, originOf } from "./entry.js";

export interface NameDecision {
  /** The record that has the id, or else the receipt of the last one. */
  readonly holder: EntryHead | undefined;
  /** The entries to finish. A crash may keep any prefix of their tombstones. */
  readonly losers: readonly Loser[];
  /** Present if the holder is a duplicate in case the topic still has the receipt's record. */
  readonly doubt?: Doubt | undefined;
  /** The replacements with a longest wait that take over an earlier record's wait, with its start. */
  readonly heirs?: ReadonlyMap<EntryHead, number>;
}

export interface Doubt {
  readonly record: EntryHead;
  readonly receipt: EntryHead;
}

export interface Loser {
  readonly entry: EntryHead;
  readonly outcome?: "cancelled" | "replaced" | "duplicate" | "differing_duplicate";
  /** For a duplicate: the entry that has its id. */
  readonly first?: EntryHead;
}

export interface Circumstances {
  readonly nowMs: number;
  /** Whether the record may have reached its topic already. */
  hasLeft(entry: EntryHead): boolean;
  /** Whether the topic had the record's id after the record was sent; undefined if that is unknown. */
  isInTopic(entry: EntryHead): boolean | undefined;
  /** For a successor: the job whose handler has added it. */
  followedBy(entry: EntryHead): JobRecord | undefined;
}

/** The leader wrote an entry with an origin for the id's holder, so that entry precedes all sends. */
const rankOf = ({ label }: EntryHead): number => (label?.origin ? 0 : 1);

const duplicateOf = (first: EntryHead, entry: EntryHead): Loser => ({
  entry,
  first,
  outcome:
    (first.checksum ?? entry.checksum) === entry.checksum ? "duplicate" : "differing_duplicate",
});

const isRemoval = ({ label }: EntryHead): boolean => label?.isRemoval === true;

/** Returns the receipt of the last record that was delivered or removed. */
export const lastEndAmong = (entries: readonly EntryHead[]): EntryHead | undefined =>
  entries.findLast(({ label }) => label?.kind === "receipt" && label.isDuplicate !== true);

/**
 * A successor is outdated by a waiting replacement, unless that is the successor of the same job or an older one.
 * A replacement that may have reached its topic may be the followed job itself, so both stay, and the queue decides.
 */
function fateOfSuccessor(
  holder: EntryHead,
  record: EntryHead,
  { followedBy, hasLeft }: Circumstances,
): "outdated" | "undecided" | undefined {
  const followed = holder.isReplacement === true ? followedBy(record) : undefined;
  if (followed === undefined) {
    return undefined;
  }
  const rival = followedBy(holder);
  if (rival && (rival.partition !== followed.partition || rival.offset <= followed.offset)) {
    return undefined;
  }
  return hasLeft(holder) || (!rival && holder.dueAtMs <= followed.timestamp)
    ? "undecided"
    : "outdated";
}

/** Applies the sends and cancellations of one record id in the order of the log. */
export function judgeRecords(
  entries: readonly EntryHead[],
  circumstances: Circumstances,
): NameDecision {
  const { hasLeft, isInTopic, nowMs } = circumstances;
  const losers: Loser[] = [];
  let holder: EntryHead | undefined;
  let receipt: EntryHead | undefined;
  let doubt: Doubt | undefined;
  const heirs = new Map<EntryHead, number>();

  const finish = (loser: Loser): void => {
    if (!hasLeft(loser.entry)) {
      losers.push(loser);
      heirs.delete(loser.entry);
    }
  };
  // A record whose longest wait was over stays, or steady replacements would keep it from leaving.
  const replace = (earlier: EntryHead, record: EntryHead): void => {
    const sinceMs = heirs.get(earlier) ?? earlier.waitsSinceMs ?? 0;
    const sentMs = record.waitsSinceMs ?? 0;
    const fate = fateOfSuccessor(earlier, record, circumstances);
    if (fate === "outdated") {
      finish({ entry: record, outcome: "replaced" });
      return;
    }
    const isOverdue = earlier.maxDelayMs !== undefined && sentMs >= sinceMs + earlier.maxDelayMs;
    if (fate === undefined && !isOverdue) {
      finish({ entry: earlier, outcome: "replaced" });
      if (record.maxDelayMs !== undefined && sinceMs < sentMs && !hasLeft(earlier)) {
        heirs.set(record, sinceMs);
      }
    }
    holder = record;
  };
  const send = (record: EntryHead): void => {
    if (holder === undefined) {
      sendFirst(record);
    } else if (record.isReplacement !== true) {
      finish(duplicateOf(holder, record));
    } else if (originOf(record).offset < originOf(holder).offset) {
      finish({ entry: record, outcome: "replaced" });
    } else {
      replace(holder, record);
    }
  };
  const sendFirst = (record: EntryHead): void => {
    const wasAdmitted = record.isReplacement === true || rankOf(record) === 0 || hasLeft(record);
    // A dropped record's receipt only informs its sender. The next record may be due after the window.
    if (receipt === undefined || receipt.label?.isDuplicate === true || wasAdmitted) {
      holder = record;
    } else if (isInTopic(record) === true) {
      losers.push(duplicateOf(receipt, record));
    } else if (isInTopic(record) === false) {
      losers.push({ entry: receipt });
      [holder, receipt] = [record, undefined];
    } else {
      [holder, doubt] = [record, { record, receipt }];
    }
  };

  // An id needs one note, and the copy of a note has done its work before the promotion.
  const notes = entries.filter(isCancellationNote);
  const kept = notes.findLast(({ envelopeKey }) => copyOriginOf(envelopeKey) === undefined);
  losers.push(...notes.filter((note) => note !== kept).map((entry) => ({ entry })));

  // A removal stays the id's outcome through later sends that are dropped or cancelled.
  const lastEnd = lastEndAmong(entries);
  losers.push(
    ...entries.filter((it) => isRemoval(it) && it !== lastEnd).map((entry) => ({ entry })),
  );

  const decisive = entries.filter((entry) => !isCancellationNote(entry) && !isRemoval(entry));
  for (const entry of decisive.sort((a, b) => rankOf(a) - rankOf(b) || a.offset - b.offset)) {
    const kind = entry.label?.kind;
    if (kind === "cancellation") {
      if (holder !== undefined && !hasLeft(holder)) {
        losers.push({ entry: holder, outcome: "cancelled" });
        heirs.delete(holder);
        holder = undefined;
      }
      losers.push({ entry });
    } else if (kind !== "receipt") {
      send(entry);
    } else if (entry.dueAtMs > nowMs) {
      // Each delivery of a debounced id leaves a receipt, and the last one is enough.
      if (receipt !== undefined) {
        losers.push({ entry: receipt });
      }
      receipt = entry;
    }
  }
  const ownDoubt = doubt?.record === holder ? doubt : undefined;
  return { holder: holder ?? receipt, losers, doubt: ownDoubt, heirs };
}

/** The newest of the schedules with one id and one topic stays. */
export function judgeSchedules(entries: readonly EntryHead[]): NameDecision {
  const isReplaced = ({ offset, topicId }: EntryHead): boolean =>
    entries.some((other) => other.topicId === topicId && other.offset > offset);
  return { holder: undefined, losers: entries.filter(isReplaced).map((entry) => ({ entry })) };
}
