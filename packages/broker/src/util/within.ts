// A bound on waiting for work that goes on by itself.

import { MillraceError } from "@millrace/protocol";
import type { Clock } from "@millrace/runtime";
import { raceTimeout } from "@millrace/runtime";

/**
 * The outcome of `work`, if it comes within `timeoutMs`. The work is not stopped; an outcome that
 * comes too late is dropped.
 * @throws MillraceError `REQUEST_TIMED_OUT`, or what `work` rejects with.
 */
export function within<T>(clock: Clock, timeoutMs: number, work: Promise<T>): Promise<T> {
  const onTimeout = (): Promise<never> => {
    const message = `not done within ${timeoutMs} ms; the operation continues and may still take effect`;
    return Promise.reject(new MillraceError("REQUEST_TIMED_OUT", message));
  };
  return raceTimeout(work, clock, timeoutMs, { onTimeout });
}
