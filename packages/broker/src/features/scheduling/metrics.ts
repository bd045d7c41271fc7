// The metrics of delayed records and schedules.

import type { MetricsText } from "../../monitoring/metrics-text.js";
import type { SchedulingBroker } from "./services.js";

export function writeMetrics(
  { controller, runtime, schedulers }: SchedulingBroker,
  text: MetricsText,
): void {
  const { runs, ...records } = schedulers.counts;
  for (const [outcome, count] of Object.entries(records)) {
    text.add("millrace_scheduled_records_total", count, { outcome });
  }
  for (const [outcome, count] of Object.entries(runs)) {
    text.add("millrace_schedule_runs_total", count, { outcome });
  }
  const nowMs = runtime.clock.nowMs();
  const waiting = new Map<string, number>();
  let oldestMs = Math.min(nowMs, ...schedulers.all().map((it) => it.labelled.overdueSinceMs));
  const { topicsById } = controller.image;
  for (const spool of schedulers.all().flatMap(({ spools }) => spools)) {
    const topic = topicsById.get(spool.topicId)?.name;
    if (topic !== undefined) {
      waiting.set(topic, (waiting.get(topic) ?? 0) + spool.waitingCount);
      oldestMs = Math.min(oldestMs, spool.overdueSinceMs ?? nowMs);
    }
  }
  const scheduleCount = schedulers
    .all()
    .flatMap(({ sections }) => sections)
    .filter(({ content, topicId }) => content === "schedules" && topicsById.has(topicId))
    .reduce((sum, { waitingCount }) => sum + waitingCount, 0);
  for (const [topic, count] of waiting) {
    text.add("millrace_scheduled_records", count, { topic });
  }
  text.add("millrace_schedules", scheduleCount);
  text.add("millrace_scheduled_overdue_seconds", (nowMs - oldestMs) / 1000);
}
