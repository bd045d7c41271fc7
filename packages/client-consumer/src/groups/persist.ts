// Repeating what may be repeated. Pure but for the clock.

import type { Backoff } from "@millrace/client-core";
import { isMillraceError } from "@millrace/protocol";
import type { Clock } from "@millrace/runtime";

export interface PersistOptions {
  readonly clock: Pick<Clock, "monotonicMs" | "sleep">;
  readonly backoff: Backoff;
  /** No further attempt begins when this returns true. */
  isOver(): boolean;
  /** Receives the error of each attempt that is repeated. */
  onRetry(error: unknown): void;
}

/** @throws what the last attempt threw, when it is not worth repeating, or it is over */
export async function persist<T>(
  { backoff, clock, isOver, onRetry }: PersistOptions,
  attempt: () => Promise<T>,
): Promise<T> {
  for (let count = 0; ; count++) {
    try {
      return await attempt();
    } catch (error) {
      if (!isMillraceError(error) || !error.retriable || isOver()) {
        throw error;
      }
      onRetry(error);
      await clock.sleep(backoff.delayMs(count));
    }
  }
}
