// The retry loop of clients and nodes. Every loop reports its failures or has a time limit, so none
// fails in silence.

import type { Clock } from "../clock.js";
import type { AbortSignalLike } from "../platform.js";
import type { StallMonitor, Work } from "./stall-monitor.js";

/** The pause between attempts, unless a loop sets its own. */
export const RETRY_PAUSE_MS = 200;

/** Receives the outcomes of a loop's attempts, and decides when a failure has lasted too long. */
export interface RetryReport {
  /** An attempt failed and will be repeated. `forMs` is the time since the first failure. */
  retrying(error: unknown, forMs: number): void;
  /** An attempt succeeded. */
  resolved?(): void;
}

/** A loop with a limit throws the first error that comes after that time. */
type Outlet =
  | { readonly report: RetryReport; readonly limitMs?: number }
  | { readonly report?: undefined; readonly limitMs: number };

export type RetryOptions = Outlet & {
  readonly clock: Pick<Clock, "monotonicMs" | "sleep">;
  /** The pause in milliseconds, or a backoff that receives the number of earlier failures. */
  readonly pause?: number | { delayMs(failureCount: number): number };
  /** By default every error is retriable. */
  readonly isRetriable?: (error: unknown) => boolean;
  /** Ends the pause and the loop. */
  readonly signal?: AbortSignalLike | undefined;
  /** Replaces the clock's sleep, for example by a wait that an event ends early. */
  readonly wait?: (delayMs: number) => Promise<unknown>;
};

interface Ending {
  /** Returns true once the work is unnecessary. The loop then resolves with undefined. */
  readonly isOver: () => boolean;
}

/**
 * Repeats `attempt` until it succeeds. The first attempt starts synchronously.
 * @throws the first error that is not retriable; the signal's reason, unless the loop is over
 */
export function retry<T>(
  options: RetryOptions & Ending,
  attempt: () => Promise<T>,
): Promise<T | undefined>;
export function retry<T>(options: RetryOptions, attempt: () => Promise<T>): Promise<T>;
export async function retry<T>(
  options: RetryOptions & Partial<Ending>,
  attempt: () => Promise<T>,
): Promise<T | undefined> {
  const { clock, isOver, isRetriable, pause = RETRY_PAUSE_MS, report, signal } = options;
  const { limitMs = Number.POSITIVE_INFINITY, wait = (ms) => clock.sleep(ms, signal) } = options;
  const untilMs = clock.monotonicMs() + limitMs;
  let failingSinceMs: number | undefined;
  for (let failureCount = 0; isOver?.() !== true; failureCount++) {
    if (signal?.aborted) {
      throw signal.reason;
    }
    try {
      const result = await attempt();
      report?.resolved?.();
      return result;
    } catch (error) {
      if (isOver?.() === true) {
        break;
      }
      const nowMs = clock.monotonicMs();
      if (isRetriable?.(error) === false || nowMs >= untilMs) {
        throw error;
      }
      failingSinceMs ??= nowMs;
      report?.retrying(error, nowMs - failingSinceMs);
    }
    const delayMs = typeof pause === "number" ? pause : pause.delayMs(failureCount);
    // Only the signal rejects a sleep, and the next round acts on it.
    await wait(delayMs).catch(() => undefined);
  }
  return undefined;
}

/**
 * Returns the report of a node's loop: a lasting failure appears in its log and its health.
 * @param onFirst gets the first failure of each loop at once
 */
export function stallReport(
  stalls: StallMonitor | undefined,
  work: Work,
  onFirst?: (error: unknown) => void,
): RetryReport {
  return {
    retrying(error, forMs) {
      stalls?.retrying(work, error);
      if (forMs === 0) {
        onFirst?.(error);
      }
    },
    resolved: () => stalls?.resolved(work),
  };
}
