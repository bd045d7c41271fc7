// Fits the stored position of a group or a queue to a log that ends earlier: a mirror's copy, a
// restored log, or one that a reversal has truncated.

import {
  checkedItem,
  commonRanges,
  decodeOffsetProgress,
  decodeRanges,
  encodeOffsetProgress,
  encodeRanges,
  isMillraceError,
  type Offset,
  queueProgress,
} from "@millrace/protocol";
import { RemovedJobs } from "../jobs/removed-jobs.js";
import { positionOf, type QueuePosition, windowOf } from "./queue-progress.js";

/**
 * Returns a position that says nothing about offsets from `endOffset` on, because other records
 * will get them. It keeps what is known about earlier offsets: finished records, attempts and due
 * times. Progress in an unknown format is dropped. A position that fits is returned itself.
 * With `keepsRecords`, the log stays as it is, so the removals of single jobs stay too.
 */
export function truncateProgress<Position extends QueuePosition>(
  position: Position,
  endOffset: Offset,
  { keepsRecords = false }: { readonly keepsRecords?: boolean } = {},
): Position {
  const { offset, progress } = position;
  const bare = {
    ...position,
    offset: Math.min(offset, endOffset),
    progress: null,
    pages: undefined,
  };
  if (progress === null) {
    return offset <= endOffset ? position : bare;
  }
  try {
    const stored = checkedItem(progress).as(queueProgress, "the group's progress");
    const isQueue =
      stored.tried.length > 0 || stored.outcomesFrom >= 0 || stored.paged !== undefined;
    if (!isQueue && offset > endOffset) {
      return bare;
    }
    const truncated = isQueue
      ? truncateQueue(position, stored.atMs, endOffset, keepsRecords)
      : truncateGroup(progress, endOffset - offset);
    return truncated === undefined ? position : { ...bare, ...truncated };
  } catch (error) {
    if (!isMillraceError(error)) {
      throw error;
    }
    return bare;
  }
}

/** Returns the number of offsets that a queue has finished, counted from 0. */
export function countFinished(position: QueuePosition): number {
  const window = windowOf(position, { monotonicMs: () => 0, nowMs: () => 0 });
  return window.next - window.lockedCount - window.releasedCount - window.parked.count;
}

/** The new progress; undefined if the old one fits. */
type Truncated = Omit<QueuePosition, "offset"> | undefined;

function truncateQueue(
  position: QueuePosition,
  atMs: number,
  endOffset: Offset,
  keepsRecords: boolean,
): Truncated {
  // The clock stands at the time of the stored state, so that all due times stay.
  const clock = { monotonicMs: () => 0, nowMs: () => atMs };
  const window = windowOf(position, clock);
  if (!window.reaches(endOffset)) {
    return undefined;
  }
  const removals = window.removed.pages;
  window.truncateTo(endOffset);
  if (keepsRecords) {
    window.removed = new RemovedJobs(removals);
    window.removed.forgetFinishedFrom(endOffset);
  }
  const pages = [...window.parked.pages, ...window.removed.pages, ...window.outcomes.pages.pages];
  const { progress } = positionOf(window, clock);
  return { progress, pages: pages.length === 0 ? undefined : pages };
}

/** @param length the number of offsets that remain behind the committed one */
function truncateGroup(progress: Uint8Array, length: number): Truncated {
  const stored = decodeOffsetProgress(progress);
  const attempts = stored.attempts.filter(({ distance }) => distance < length);
  const finished = decodeRanges(0, stored.done);
  if ((finished.at(-1)?.to ?? 0) <= length && attempts.length === stored.attempts.length) {
    return undefined;
  }
  const done = encodeRanges(0, commonRanges(finished, [{ from: 0, to: length }]));
  const isEmpty = done.length + attempts.length === 0;
  return { progress: isEmpty ? null : encodeOffsetProgress({ ...stored, done, attempts }) };
}
