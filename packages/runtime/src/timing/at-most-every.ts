// Limits how often something happens, such as a warning whose cause lasts.

import type { Clock } from "../clock.js";

/** Returns true for a subject's first call, and then again once the interval is over. */
export type IsDue = (subject?: string) => boolean;

/** The subjects are remembered, so they must be few. */
export function atMostEvery(clock: Pick<Clock, "monotonicMs">, intervalMs: number): IsDue {
  const lastAtMs = new Map<string | undefined, number>();
  return (subject) => {
    const nowMs = clock.monotonicMs();
    const isDue = nowMs - (lastAtMs.get(subject) ?? Number.NEGATIVE_INFINITY) >= intervalMs;
    if (isDue) {
      lastAtMs.set(subject, nowMs);
    }
    return isDue;
  };
}
