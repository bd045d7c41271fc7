// A time limit for a wait. The work that it waits for goes on.

import type { Clock, TimerOptions } from "@millrace/runtime";

/**
 * Resolves to true with `work`, or to false after `timeoutMs`. Undefined sets no limit.
 * @throws what `work` throws within that time
 */
export function settlesWithin(
  work: Promise<unknown>,
  clock: Pick<Clock, "setTimer">,
  timeoutMs: number | undefined,
  options?: TimerOptions,
): Promise<boolean> {
  if (timeoutMs === undefined || timeoutMs === Number.POSITIVE_INFINITY) {
    return work.then(() => true);
  }
  return new Promise((resolve, reject) => {
    const timer = clock.setTimer(timeoutMs, () => resolve(false), options);
    work.finally(() => timer.cancel()).then(() => resolve(true), reject);
  });
}
