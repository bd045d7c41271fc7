// A time limit for a wait. The work that it waits for goes on.

import type { Clock, TimerOptions } from "../clock.js";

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
  const settled = work.then(() => true);
  return timeoutMs === undefined || timeoutMs === Number.POSITIVE_INFINITY
    ? settled
    : raceTimeout(settled, clock, timeoutMs, { ...options, onTimeout: () => false });
}

/** Returns the outcome of `work`, or after `timeoutMs` that of `onTimeout`, which may reject but not throw. */
export function raceTimeout<T>(
  work: Promise<T>,
  clock: Pick<Clock, "setTimer">,
  timeoutMs: number,
  options: TimerOptions & { readonly onTimeout: () => T | Promise<T> },
): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = clock.setTimer(timeoutMs, () => resolve(options.onTimeout()), options);
    work.then(
      (value) => {
        timer.cancel();
        resolve(value);
      },
      (error: unknown) => {
        timer.cancel();
        reject(error);
      },
    );
  });
}
