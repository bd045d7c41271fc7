// Tells apart the jobs that wait out a delay: some have failed, and others were postponed or are suspended.

import { isSuspended } from "@millrace/protocol";
import type { QueueNotes } from "../../jobs/job-notes.js";
import { stateOf } from "../../jobs/job-states.js";
import type { QueueWindow } from "../../jobs/queue-window.js";

export interface DelayedJobs {
  /** Whether any has failed, as far as the leader can tell. */
  readonly hasFailed: boolean;
  /** The most attempts of such a job. Parked jobs are too many to look at each. */
  readonly mostAttempts: number;
  /** Only a queue with steps has these two. */
  readonly suspended?: number;
  readonly unreported?: number;
}

/** @param notes those of a queue with steps, whose workers report each delay */
export function delayedJobsOf(
  window: QueueWindow<unknown>,
  notes: QueueNotes | undefined,
  { count, nowMs }: { readonly count: number; readonly nowMs: number },
): DelayedJobs {
  const { parked, ranges, removed } = window;
  if (notes === undefined) {
    // A postponed job gets its attempt back.
    const attempts = ranges.map((it) => (stateOf(it, nowMs) === "retrying" ? it.attempts : 0));
    const mostAttempts = Math.max(0, ...attempts);
    return { hasFailed: mostAttempts > 0 || parked.count > parked.countDue(nowMs), mostAttempts };
  }
  const jobs = { hasFailed: false, mostAttempts: 0, suspended: 0, unreported: count };
  for (const [offset, { error, steps }] of notes.entries()) {
    const job = window.findAnywhere(offset);
    if (stateOf(job, nowMs) === "retrying" && !removed.pending.has(offset)) {
      const isWaiting = isSuspended(steps?.waits);
      jobs.suspended += Number(isWaiting);
      jobs.unreported -= Number(steps !== undefined);
      if (!isWaiting && error !== undefined) {
        jobs.hasFailed = true;
        jobs.mostAttempts = Math.max(jobs.mostAttempts, steps?.failedTries ?? 0);
      }
    }
  }
  return jobs;
}
