// The next run of a schedule, by a clock that may jump. A schedule remembers the periods whose runs
// it has skipped. When the clock returns to such a period, those runs take place, and no other run
// comes twice. Pure.

import { type EnvelopeLabel, type Recurrence, SKIPPED_PERIODS_MAX } from "@millrace/protocol";
import { nextRunOf, runAfter } from "./recurrence.js";

/** Clocks that differ by less than this count as equal, and a run that is less late is on time. */
export const CLOCK_SLACK_MS = 10_000;

export interface RunTimes extends Pick<EnvelopeLabel, "resumesAt" | "skipped"> {
  readonly dueAtMs: number;
}

type Period = RunTimes["skipped"][number];

/** Returns the times of a new schedule. No run took place before it, whatever the clock says. */
export function firstTimes(dueAtMs: number, nowMs: number): RunTimes {
  const untilMs = Math.max(0, Math.floor(nowMs) - CLOCK_SLACK_MS);
  return { dueAtMs, skipped: [{ afterMs: 0, untilMs }], resumesAt: 0 };
}

/** Returns the first skipped run after `fromMs`. */
function firstSkipped(
  recurrence: Recurrence,
  { dueAtMs, skipped }: Omit<RunTimes, "resumesAt">,
  fromMs: number,
): number | undefined {
  for (const { afterMs, untilMs } of skipped.filter((period) => period.untilMs > fromMs)) {
    const runMs = runAfter(recurrence, dueAtMs, Math.max(afterMs, fromMs));
    if (runMs !== undefined && runMs <= untilMs) {
      return runMs;
    }
  }
  return undefined;
}

/** Returns the times after the due run has begun; undefined if no run follows. */
export function afterRun(
  recurrence: Recurrence,
  times: RunTimes,
  nowMs: number,
): RunTimes | undefined {
  const { dueAtMs, resumesAt } = times;
  const endMs = Math.floor(nowMs);
  const isLate = endMs - dueAtMs > CLOCK_SLACK_MS;
  if (resumesAt <= dueAtMs) {
    const missed = isLate ? [{ afterMs: dueAtMs, untilMs: endMs }] : [];
    const skipped = [...times.skipped, ...missed].slice(-SKIPPED_PERIODS_MAX);
    const nextMs = nextRunOf(recurrence, dueAtMs, nowMs);
    return nextMs === undefined ? undefined : { dueAtMs: nextMs, skipped, resumesAt: 0 };
  }
  // The run has taken place within a skipped period. A late run leaves a period of its own behind it.
  const remainsOf = ({ afterMs, untilMs }: Period): Period[] => {
    if (dueAtMs <= afterMs || dueAtMs > untilMs) {
      return [{ afterMs, untilMs }];
    }
    return isLate && endMs < untilMs
      ? [
          { afterMs: dueAtMs, untilMs: endMs },
          { afterMs: endMs, untilMs },
        ]
      : [{ afterMs: dueAtMs, untilMs }];
  };
  const skipped = times.skipped.flatMap(remainsOf).slice(-SKIPPED_PERIODS_MAX);
  const nextMs = firstSkipped(recurrence, { dueAtMs, skipped }, Math.max(dueAtMs, nowMs));
  return nextMs === undefined
    ? { dueAtMs: resumesAt, skipped, resumesAt: 0 }
    : { dueAtMs: nextMs, skipped, resumesAt };
}

/** Returns the times by a clock that has gone back; undefined if the next run stays. */
export function rewound(
  recurrence: Recurrence,
  times: RunTimes,
  nowMs: number,
): RunTimes | undefined {
  const { dueAtMs, resumesAt, skipped } = times;
  const nextMs = firstSkipped(recurrence, times, nowMs);
  return nextMs === undefined || nextMs >= dueAtMs
    ? undefined
    : { dueAtMs: nextMs, skipped, resumesAt: Math.max(dueAtMs, resumesAt) };
}

/** Whether more than one run would precede the next one, had they not taken place already. */
export function isAhead(recurrence: Recurrence, dueAtMs: number, nowMs: number): boolean {
  const firstMs = runAfter(recurrence, dueAtMs, nowMs + CLOCK_SLACK_MS) ?? dueAtMs;
  return (runAfter(recurrence, dueAtMs, firstMs) ?? dueAtMs) < dueAtMs;
}
