import { verdictsOf, type Wait } from "@millrace/protocol";
import type { MetricsText } from "./metrics-text.js";

/** Adds the verdict on a group or a queue, unless nothing is wrong with it. */
export function addVerdict(text: MetricsText, group: string, waits: readonly Wait[]): void {
  const [verdict] = verdictsOf(waits);
  if (verdict?.level) {
    const { forMs, level, reason } = verdict;
    text.add("millrace_group_stuck_seconds", forMs / 1000, { group, level, reason });
  }
}
