// Changes the states of jobs (queue-window.ts), by one table. Workers, users and the choice of the next
// job all go through this module, which asserts that the table allows each change.

import type { DecodedRecord, Offset } from "@millrace/protocol";
import { assertInvariant } from "@millrace/runtime";
import type { ParkedJob } from "./job-page.js";
import {
  interrupted,
  one,
  type QueueRange,
  type QueueWindow,
  type RangeState,
  type Span,
} from "./queue-window.js";

interface Transition {
  readonly from: readonly ("undelivered" | "locked" | "released")[];
  readonly to: "locked" | "released" | "finished";
  /** The change of the job's attempts. */
  readonly attempts?: number;
  /** A worker that resumes its ended lock has not crashed, so that interruption does not count. */
  readonly resumes?: true;
}

/** A worker's word also counts for a released job, because its lock may have ended meanwhile. */
const transitions = {
  deliver: { from: ["undelivered", "released"], to: "locked", attempts: 1 },
  /** A worker has the job from a former leader, or from a broken connection. */
  claim: { from: ["locked", "released"], to: "locked" },
  renew: { from: ["locked", "released"], to: "locked", resumes: true },
  /** The worker has not begun the job, or has postponed it. */
  giveBack: { from: ["locked", "released"], to: "released", attempts: -1, resumes: true },
  /** The attempt has failed. */
  release: { from: ["locked", "released"], to: "released" },
  /** The lock has ended without an outcome. */
  interrupt: { from: ["locked"], to: "released" },
  retryNow: { from: ["released"], to: "released" },
  /** The job goes into a page, until its key is below the limit or its priority has its turn. */
  holdBack: { from: ["undelivered", "released"], to: "released" },
  /** The job replaces one that is running, or follows one that is unfinished. */
  awaitReplaced: { from: ["undelivered", "released"], to: "released" },
  accept: { from: ["locked", "released"], to: "finished" },
  reject: { from: ["locked", "released"], to: "finished" },
  remove: { from: ["undelivered", "locked", "released"], to: "finished" },
  /** The offset has no job, such as that of a transaction's marker. */
  skip: { from: ["undelivered", "released"], to: "finished" },
} as const satisfies Record<string, Transition>;

export type JobEvent = keyof typeof transitions;

/** An event, with the lock or the due time that it gives. Only a claim brings its own counts. */
export type Change<Holder> = Partial<RangeState<Holder>> & { readonly event: JobEvent };

const UNDELIVERED = { attempts: 0, interruptions: 0, holder: undefined, untilMs: 0 };

/** Returns the state of the span's jobs after the change; undefined if it finishes them. */
function stateAfter<Holder>(
  window: QueueWindow<Holder>,
  { first, last }: Span,
  change: Change<Holder>,
): QueueRange<Holder> | undefined {
  const { event, startedAt, untilMs = 0 } = change;
  const { attempts: more = 0, from, resumes, to }: Transition = transitions[event];
  const job = first >= window.next ? UNDELIVERED : window.find(first);
  const state = job === UNDELIVERED ? "undelivered" : job?.holder ? "locked" : "released";
  const holder = to === "locked" ? change.holder : undefined;
  if (job === undefined || !from.includes(state) || (to === "locked" && holder === undefined)) {
    assertInvariant(false, "a job changes its state by the table", { event, first, state });
  }
  if (event === "reject") {
    window.outcomes.fail({ first, last, attempts: job.attempts });
  }
  const counted = event === "interrupt" ? interrupted(job) : job.interruptions;
  const {
    attempts = Math.max(0, job.attempts + more),
    interruptions = Math.max(0, counted - (resumes && state === "released" ? 1 : 0)),
  } = change;
  return to === "finished"
    ? undefined
    : { first, last, attempts, interruptions, holder, untilMs, startedAt };
}

/** Changes jobs that lie within one range, or begin at `next`. Returns undefined if they are finished. */
export function changeJobs<Holder>(
  window: QueueWindow<Holder>,
  span: Span,
  change: Change<Holder>,
): RangeState<Holder> | undefined {
  const state = stateAfter(window, span, change);
  window.set(span, state);
  return state;
}

/** Changes each locked range for which `choose` returns a change. */
export function changeLocks<Holder>(
  window: QueueWindow<Holder>,
  choose: (lock: QueueRange<Holder>) => Change<Holder> | undefined,
): void {
  const changed = window.ranges.flatMap((range) => {
    const change = range.holder === undefined ? undefined : choose(range);
    return change === undefined ? range : (stateAfter(window, range, change) ?? []);
  });
  window.replaceAll(changed);
}

/** Moves these jobs into pages. The span's other offsets are finished: they are removed, or have no job. */
export function holdBack(
  window: QueueWindow<unknown>,
  span: Span,
  jobs: readonly Omit<ParkedJob, "dueMs">[],
  nowMs: number,
): void {
  stateAfter(window, span, { event: "holdBack" });
  window.set(span, undefined);
  window.parked.holdBack(jobs, nowMs);
}

/** Whether a removal must stay pending: the window skips no offset, and a worker has to be told. */
export const defersRemoval = (window: QueueWindow<unknown>, offset: Offset): boolean =>
  offset > window.next || window.find(offset)?.holder !== undefined;

/** Removes an unfinished job. With its fingerprint, that also holds if the position is shortened or lost. */
export function removeJob(window: QueueWindow<unknown>, record: DecodedRecord): void {
  window.removed.addPending(record);
  if (!defersRemoval(window, record.offset)) {
    completeRemoval(window, record.offset);
  }
}

/** Finishes a job whose removal is pending. */
export function completeRemoval(window: QueueWindow<unknown>, offset: Offset): void {
  assertInvariant(window.removed.pending.has(offset), "only a pending removal ends a job", offset);
  if (offset < window.next && window.find(offset) === undefined) {
    window.parked.change(one(offset), () => true, undefined);
  } else {
    changeJobs(window, one(offset), { event: "remove" });
  }
  window.removed.complete(offset);
}

/** Removes the span's released jobs that pass the test, or makes them due. Returns those jobs. */
export function changeReleased(
  window: QueueWindow<unknown>,
  span: Span,
  test: (job: RangeState<unknown>) => boolean,
  { event, untilMs }: { readonly event: "remove" | "retryNow"; readonly untilMs: number },
): Span[] {
  const spans = window.ranges
    .filter((it) => it.last >= span.first && it.first <= span.last && !it.holder && test(it))
    .map(({ first, last, startedAt }) => {
      const part = { first: Math.max(first, span.first), last: Math.min(last, span.last) };
      changeJobs(window, part, { event, untilMs, startedAt });
      return part;
    });
  const parked = window.parked.change(span, test, event === "remove" ? undefined : untilMs);
  return [...spans, ...parked.map(one)];
}
