// Delayed records: their metrics and their shutdown.

import type { Feature, FeatureContext } from "../../wiring/feature.js";

export function schedulingFeature({ controller, runtime, schedulers }: FeatureContext): Feature {
  return {
    metrics(text) {
      for (const [outcome, count] of Object.entries(schedulers.counts)) {
        text.add("millrace_scheduled_records_total", count, { outcome });
      }
      const nowMs = runtime.clock.nowMs();
      const waiting = new Map<string, number>();
      let oldestMs = nowMs;
      for (const lane of schedulers.all().flatMap(({ lanes }) => lanes)) {
        const topic = controller.image.topicsById.get(lane.topicId)?.name;
        if (topic !== undefined) {
          waiting.set(topic, (waiting.get(topic) ?? 0) + lane.waitingCount);
          oldestMs = Math.min(oldestMs, lane.overdueSinceMs ?? nowMs);
        }
      }
      for (const [topic, count] of waiting) {
        text.add("millrace_scheduled_records", count, { topic });
      }
      text.add("millrace_scheduled_overdue_seconds", (nowMs - oldestMs) / 1000);
    },
    close: () => Promise.resolve(schedulers.close()),
  };
}
