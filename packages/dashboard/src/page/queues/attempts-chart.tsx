// A queue's successes and failed attempts in each minute of the last hour.

import type { JSX } from "preact";
import { short } from "../data/format.js";
import type { QueueActivity } from "../data/shared.js";
import { Chart } from "../ui/chart.js";

const MINUTES = 60;
const MINUTE_MS = 60_000;

export function AttemptsChart({
  activity,
}: {
  readonly activity: readonly QueueActivity[];
}): JSX.Element | null {
  const counts = activity.flatMap(({ minutes }) => minutes);
  if (counts.length === 0) {
    return null;
  }
  // The brokers' clocks may be ahead of this one.
  const last = counts.reduce(
    (latest, { minute }) => Math.max(latest, minute),
    Math.floor(Date.now() / MINUTE_MS),
  );
  const series = (outcome: "succeeded" | "failed"): number[] => {
    const sums = new Map<number, number>();
    for (const each of counts) {
      sums.set(each.minute, (sums.get(each.minute) ?? 0) + each[outcome]);
    }
    // A new leader knows no earlier minutes. A line needs two points.
    const first = Math.min(...sums.keys(), last - 1);
    return Array.from({ length: MINUTES }, (_, index) => last - MINUTES + 1 + index).map(
      (minute) => (minute < first ? Number.NaN : (sums.get(minute) ?? 0)),
    );
  };
  return (
    <Chart
      title="Attempts per minute"
      lines={[
        { name: "succeeded", values: series("succeeded") },
        { name: "failed", values: series("failed") },
      ]}
      endMs={last * MINUTE_MS}
      points={MINUTES}
      intervalSeconds={MINUTE_MS / 1000}
      format={short}
    />
  );
}
