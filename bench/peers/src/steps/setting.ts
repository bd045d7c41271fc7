// The work that Millrace and DBOS both do in the comparison of steps.

export const AT_ONCE = 50;
export const DELETION_MS = 3_000;
export const CHILDREN: readonly number[] = Array.from({ length: 500 }, (_, index) => index);

/** With `direct`, a job may bypass the queue. A `notified` job gets its notification once it has begun to wait. */
export type Workload = "direct" | "notified" | "parent" | "queued";

export interface Engine extends AsyncDisposable {
  /** The calls of a parent's handler so far. */
  readonly parentStarts: number;
  /** Starts a job, and resolves when its result has arrived. */
  run(workload: Workload): Promise<unknown>;
  /** Returns the CPU time of this process and the server. */
  cpuMs(): number;
}

export async function fiveSteps(
  step: (name: string, work: () => Promise<number>) => Promise<number>,
): Promise<number> {
  let sum = 0;
  for (let index = 0; index < 5; index++) {
    sum += await step(`step-${index}`, () => Promise.resolve(index));
  }
  return sum;
}

/** The time from a job's last step to its notification, in which it begins to wait. */
export const NOTIFICATION_MS = 100;
