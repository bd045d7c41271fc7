// Delays, backoff, locks and retention run on the job clock, which a test can advance. Sessions,
// leases and timeouts do not, so they survive the jump. Outside tests both are one clock.

import type { Clock } from "../clock.js";

export interface ClockWithJobs extends Clock {
  readonly jobs?: JobClock;
}

export interface JobClock extends Clock {
  /** The time that the wall clock and the job clock have been advanced by. */
  readonly advancedMs?: number;
}

export const jobClock = (clock: ClockWithJobs): JobClock => clock.jobs ?? clock;
