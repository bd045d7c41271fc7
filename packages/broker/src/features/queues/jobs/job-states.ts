// The states of jobs as users see them. The counts, the lists and a single job's answer all read them here.

import type { DecodedRecord, Offset } from "@millrace/protocol";
import { AFTER_ANOTHER_JOB, lengthOf, type QueueWindow, type RangeState } from "./queue-window.js";

type Unfinished = "waiting" | "running" | "retrying";
type Window = QueueWindow<unknown>;

const NEVER = Number.POSITIVE_INFINITY;

/** Returns the state of an unfinished job. An undelivered one has no entry. */
export function stateOf(job: RangeState<unknown> | undefined, nowMs: number): Unfinished {
  if (job?.holder !== undefined) {
    return "running";
  }
  const hasDelay = job !== undefined && job.untilMs > nowMs && job.untilMs !== AFTER_ANOTHER_JOB;
  return hasDelay ? "retrying" : "waiting";
}

/** Whether the job will not run again. A pending removal counts, although its job is unfinished. */
export const hasEnded = (window: Window, offset: Offset): boolean =>
  !window.isUnfinished(offset) || window.removed.pending.has(offset);

/** Returns how the job has ended; undefined if it has not. */
export function endOf(
  window: Window,
  record: DecodedRecord,
): "removed" | ReturnType<Window["outcomes"]["of"]> | undefined {
  if (window.removed.isPendingFor(record)) {
    return "removed";
  }
  if (window.isUnfinished(record.offset)) {
    return undefined;
  }
  return window.removed.has(record.offset) ? "removed" : window.outcomes.of(record.offset);
}

/** Returns the next offsets whose jobs are done, without `to`. The range may be empty, but then it lies behind `offset`. */
export function doneRangeFrom(window: Window, offset: Offset): { from: Offset; to: Offset } {
  const runs = [
    window.unfinishedFrom(offset),
    window.outcomes.notDoneFrom(offset),
    window.removed.runFrom(offset) ?? { first: NEVER, last: NEVER },
  ];
  const from = Math.max(offset, ...runs.map((run) => (run.first <= offset ? run.last + 1 : 0)));
  return { from, to: from > offset ? from : Math.min(...runs.map(({ first }) => first)) };
}

/** Counts the jobs before `next`, less all pending removals. The caller adds the undelivered jobs to `waiting`. */
export function countByState(window: Window, nowMs: number): Record<Unfinished, number> {
  const due = window.parked.countDue(nowMs);
  const counts = { waiting: due, running: 0, retrying: window.parked.count - due };
  for (const range of window.ranges) {
    counts[stateOf(range, nowMs)] += lengthOf(range);
  }
  for (const offset of window.pendingRemovals()) {
    counts[stateOf(window.findAnywhere(offset), nowMs)] -= 1;
  }
  return counts;
}

/** Returns the first offset from `from` on that is in the state; infinity for none. */
export function firstIn(window: Window, state: string, from: Offset, nowMs: number): Offset {
  const { next, parked, ranges } = window;
  const range = ranges.find((each) => each.last >= from && stateOf(each, nowMs) === state);
  let first = range?.first ?? NEVER;
  if (state === "waiting") {
    first = Math.min(first, next, parked.firstDueWithin(from, -NEVER, nowMs));
  } else if (state === "retrying") {
    first = Math.min(first, parked.firstDueWithin(from, nowMs, NEVER));
  }
  return Math.max(from, first);
}
