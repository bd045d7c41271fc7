// Converts a queue's window to its stored form and back. Locks are not stored: a record that was
// locked is available to the next leader, with its delivery counted as an interruption.

import {
  checkedItem,
  encodeCbor,
  type Infer,
  isFailurePage,
  MillraceError,
  type QueuePage,
  queueProgress,
  type RequestOf,
} from "@millrace/protocol";
import type { Clock } from "@millrace/runtime";
import { inSlices, jobClock, timeSlices } from "@millrace/runtime";
import { type FailedRun, FailurePages } from "../jobs/failure-pages.js";
import { stateOf } from "../jobs/job-states.js";
import { ParkedJobs } from "../jobs/parked-jobs.js";
import { QueueOutcomes } from "../jobs/queue-outcomes.js";
import { interrupted, lengthOf, type QueueRange, QueueWindow } from "../jobs/queue-window.js";
import { isRemovalPage, RemovedJobs } from "../jobs/removed-jobs.js";

export type QueuePosition = NonNullable<RequestOf<"queueState">["position"]>;

type Times = Pick<Clock, "monotonicMs" | "nowMs">;

const NO_REMOVALS = -1;
const SLICE_MS = 10;

interface StoredRun {
  readonly gap: number;
  readonly length: number;
  readonly attempts: number;
}

function storedRuns({ failed, from }: QueueOutcomes["storable"]): StoredRun[] {
  return failed.map((run, index) => ({
    gap: run.first - (failed[index - 1]?.last ?? from - 1) - 1,
    length: lengthOf(run),
    attempts: run.attempts,
  }));
}

function outcomesOf(
  from: number,
  { failed: stored, recent = null }: Infer<typeof queueProgress>,
): QueueOutcomes {
  const runs: FailedRun[] = [];
  for (const { attempts, gap, length } of stored) {
    const first = (runs.at(-1)?.last ?? from - 1) + 1 + gap;
    runs.push({ first, last: first + length - 1, attempts });
  }
  return Object.assign(new QueueOutcomes(from, runs), { recent });
}

/** Returns the position without its pages. */
export function positionOf(window: QueueWindow<unknown>, clock: Times): QueuePosition {
  const { lockedCount, next, parked, releasedCount, removed, start } = window;
  const removals = removed.isEmpty ? NO_REMOVALS : removed.checksum;
  const failures = window.outcomes.pages.summary;
  if (parked.count === 0) {
    return positionOfRanges(window, clock, removals, failures);
  }
  const paged = {
    ...positionOfRanges(window, clock, NO_REMOVALS, null),
    finished: next - start - lockedCount - releasedCount - parked.count,
    checksum: parked.checksum,
    timeMs: Math.floor(parked.timeAt(clock.monotonicMs())),
  };
  const atMs = Math.floor(clock.nowMs());
  const progress = {
    done: [],
    tried: [],
    atMs,
    outcomesFrom: -1,
    failed: [],
    paged,
    removals,
    failures,
  };
  return { offset: start, progress: encodeCbor(progress, queueProgress) };
}

function positionOfRanges(
  window: QueueWindow<unknown>,
  clock: Times,
  removals: number,
  failures: FailurePages["summary"],
): QueuePosition {
  const { next, outcomes, ranges } = window;
  const start = ranges[0]?.first ?? next;
  if (ranges.length === 0 && outcomes.from === start && removals === NO_REMOVALS && !failures) {
    return { offset: start, progress: null };
  }
  const monotonicMs = clock.monotonicMs();
  const done: { open: number; done: number }[] = [];
  const tried: { length: number; attempts: number; delayMs: number; interruptions: number }[] = [];
  let open = 0;
  for (const [index, range] of ranges.entries()) {
    const { attempts, holder, last, untilMs } = range;
    const isDelayed = stateOf(range, monotonicMs) === "retrying";
    const delayMs = isDelayed ? Math.ceil(untilMs - monotonicMs) : 0;
    const interruptions = holder === undefined ? range.interruptions : interrupted(range);
    tried.push({ length: lengthOf(range), attempts, delayMs, interruptions });
    open += lengthOf(range);
    const gap = (ranges[index + 1]?.first ?? next) - last - 1;
    if (gap > 0) {
      done.push({ open, done: gap });
      open = 0;
    }
  }
  const atMs = Math.floor(clock.nowMs());
  const { recent, storable } = outcomes;
  const failed = storedRuns(storable);
  const progress = {
    done,
    tried,
    atMs,
    outcomesFrom: storable.from,
    failed,
    recent,
    removals,
    failures,
  };
  return { offset: start, progress: encodeCbor(progress, queueProgress) };
}

const decoded = (progress: Uint8Array): Infer<typeof queueProgress> =>
  checkedItem(progress).as(queueProgress, "the queue's progress");

/** Returns a stored time by the monotonic clock. A wall clock that went back lengthens no delay. */
export const monotonicOf = (atMs: number, clock: Times): number =>
  clock.monotonicMs() - Math.max(0, clock.nowMs() - atMs);

/**
 * Returns the window. If the pages are not those of the progress, all records from the position's
 * offset on count as undelivered, and `onLostPages` is called.
 * @throws MillraceError `CORRUPT_MESSAGE`, `INVALID_REQUEST` if the bytes hold something else
 */
export function windowOf<Holder>(
  position: QueuePosition,
  clock: Times,
  onLostPages?: () => void,
): QueueWindow<Holder> {
  const steps = stepsToWindow<Holder>(position, clock, onLostPages);
  for (let step = steps.next(); ; step = steps.next()) {
    if (step.done === true) {
      return step.value;
    }
  }
}

/** As `windowOf`, but other work runs meanwhile. Three million parked jobs take half a second. */
export function loadWindow<Holder>(
  position: QueuePosition,
  clock: Clock,
  onLostPages?: () => void,
): Promise<QueueWindow<Holder>> {
  const steps = stepsToWindow<Holder>(position, jobClock(clock), onLostPages);
  return inSlices(steps, timeSlices(clock, SLICE_MS));
}

function* stepsToWindow<Holder>(
  position: QueuePosition,
  clock: Times,
  onLostPages: (() => void) | undefined,
): Generator<void, QueueWindow<Holder>, undefined> {
  const { offset, pages: allPages = [], progress } = position;
  const pages = allPages.filter((page) => !isFailurePage(page));
  const stored = progress === null ? undefined : decoded(progress);
  const jobPages = pages.filter((page) => !isRemovalPage(page));
  let areLost = false;
  const window = yield* windowOfJobs<Holder>({ offset, stored, pages: jobPages }, clock, () => {
    areLost = true;
    onLostPages?.();
  });
  window.outcomes.pages = new FailurePages(
    allPages.filter(isFailurePage),
    areLost ? null : stored?.failures,
  );
  window.removed = new RemovedJobs(pages.filter(isRemovalPage), (at) => window.isUnfinished(at));
  const { removals = NO_REMOVALS } = stored ?? {};
  if (window.removed.isEmpty ? removals !== NO_REMOVALS : window.removed.checksum !== removals) {
    // These removals are not the stored ones. A removed job may run, but it must not count as done.
    window.removed.clear();
    window.outcomes.forgetBefore(removals === NO_REMOVALS ? 0 : window.next);
  } else if (areLost) {
    window.removed.forgetFinishedFrom(offset);
  }
  return window;
}

interface StoredJobs {
  readonly offset: number;
  readonly stored: Infer<typeof queueProgress> | undefined;
  readonly pages: readonly QueuePage[];
}

function* windowOfJobs<Holder>(
  { offset, pages, stored }: StoredJobs,
  clock: Times,
  onLostPages: () => void,
): Generator<void, QueueWindow<Holder>, undefined> {
  const paged = stored?.paged;
  if (stored === undefined || paged === undefined) {
    return windowOfRanges(offset, stored, clock, withoutJobs(pages));
  }
  const parked = new ParkedJobs([], monotonicOf(stored.atMs, clock) - paged.timeMs);
  for (const page of pages.toSorted((one, other) => one.number - other.number)) {
    parked.load(page);
    yield;
  }
  if (pages.length === 0 || parked.checksum !== paged.checksum) {
    onLostPages();
    return windowOfRanges(offset, undefined, clock, withoutJobs(pages));
  }
  const unparked = paged.progress === null ? undefined : decoded(paged.progress);
  return windowOfRanges(paged.offset, unparked, clock, parked);
}

function withoutJobs(strayPages: readonly QueuePage[]): ParkedJobs {
  const parked = new ParkedJobs();
  parked.discard(strayPages);
  return parked;
}

function windowOfRanges<Holder>(
  start: number,
  progress: Infer<typeof queueProgress> | undefined,
  clock: Times,
  parked: ParkedJobs,
): QueueWindow<Holder> {
  if (progress === undefined) {
    return new QueueWindow(start, [], new QueueOutcomes(start), parked);
  }
  const { atMs, done, outcomesFrom, tried } = progress;
  const storedMs = monotonicOf(atMs, clock);
  const ranges: QueueRange<Holder>[] = [];
  let first = start;
  let pair = 0;
  let open = 0;
  for (const { attempts, delayMs, interruptions, length } of tried) {
    const last = first + length - 1;
    ranges.push({
      first,
      last,
      attempts,
      interruptions,
      holder: undefined,
      untilMs: storedMs + delayMs,
    });
    first += length;
    open += length;
    if (open === done[pair]?.open) {
      first += done[pair++]?.done ?? 0;
      open = 0;
    }
  }
  if (pair < done.length || tried.some(({ length }) => length === 0)) {
    throw new MillraceError(
      "CORRUPT_MESSAGE",
      "the queue's progress is inconsistent; reset the group",
    );
  }
  // An earlier release stores no outcomes, so those of its finished records are unknown.
  return new QueueWindow(
    first,
    ranges,
    outcomesOf(outcomesFrom < 0 ? first : outcomesFrom, progress),
    parked,
  );
}
