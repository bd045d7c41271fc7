// Decides when a log may remove its tombstones and transaction markers: `delete.retention.ms` after
// every other replica has removed the records that they end (ADR 56). Pure.
//
// A pass that gives out delete horizons adds an entry. The entry is *confirmed* when all other
// replicas have cleaned up to its offset, and *released* one retention later.

import type { PendingRemoval } from "../files/text-checkpoints.js";

/** The passes within this part of the retention share an entry, and so one later pass. */
const SHARED_PART = 1 / 8;
/** A replica can be absent for any time. Further passes then share the last entry. */
const ENTRIES_MAX = 16;

export const UNCONFIRMED = 0;

export interface RemovalQuestion {
  readonly nowMs: number;
  readonly retentionMs: number;
  readonly logEndOffset: number;
  /** Every other replica has cleaned its log up to here; -1 if that is not known. */
  readonly othersCleanedTo: number;
}

/** The batches that may lose their tombstones, and the markers that may go. */
export type Removable = Pick<PendingRemoval, "horizonMs" | "offset">;

type Entries = readonly PendingRemoval[];

const isCleanElsewhere = ({ offset }: PendingRemoval, question: RemovalQuestion): boolean =>
  offset <= question.othersCleanedTo;

/** Returns the same list if no entry has changed. */
export function confirm(entries: Entries, question: RemovalQuestion): Entries {
  const confirmedMs = Math.max(1, Math.floor(question.nowMs));
  const updated = entries.map((entry) => {
    if (entry.offset > question.logEndOffset) {
      // The log was truncated. The entry only causes a pass now, which finds out what is left.
      return { ...entry, offset: 0 };
    }
    const isNew = entry.confirmedMs === UNCONFIRMED && isCleanElsewhere(entry, question);
    return isNew ? { ...entry, confirmedMs } : entry;
  });
  return updated.some((entry, index) => entry !== entries[index]) ? updated : entries;
}

/** Returns the newest released entry. It covers all earlier ones. */
export function released(entries: Entries, question: RemovalQuestion): PendingRemoval | undefined {
  const { nowMs, retentionMs } = question;
  return entries.findLast(
    (entry) =>
      entry.confirmedMs !== UNCONFIRMED &&
      Math.max(entry.horizonMs, entry.confirmedMs + retentionMs) <= nowMs &&
      isCleanElsewhere(entry, question),
  );
}

/** Returns the offset up to which the other replicas must clean, because a horizon has passed. */
export function overdueOffset(entries: Entries, nowMs: number): number {
  return Math.max(0, ...entries.map(({ horizonMs, offset }) => (horizonMs <= nowMs ? offset : 0)));
}

/** Adds the entry of a pass that has just ended. */
export function withPass(entries: Entries, added: Removable, question: RemovalQuestion): Entries {
  const { nowMs, retentionMs } = question;
  // After the retention was lowered, an earlier entry would cover this pass's horizons too.
  const earlier = entries.filter(({ horizonMs }) => horizonMs < Math.floor(nowMs + retentionMs));
  const partOf = ({ horizonMs }: Removable): number =>
    Math.floor(horizonMs / Math.max(1, retentionMs * SHARED_PART));
  const last = earlier.at(-1);
  const isShared =
    last !== undefined && (partOf(last) === partOf(added) || earlier.length >= ENTRIES_MAX);
  const entry = {
    offset: Math.max(added.offset, entries.at(-1)?.offset ?? 0),
    horizonMs: added.horizonMs,
    confirmedMs: UNCONFIRMED,
  };
  return confirm([...(isShared ? earlier.slice(0, -1) : earlier), entry], question);
}
