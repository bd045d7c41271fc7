// Delayed records: their operations, their metrics and their shutdown.

import { type FeatureContext, type RunningFeature, withServices } from "../feature.js";
import { checkEnvelopes } from "./envelope-check.js";
import * as operations from "./operations.js";
import { Schedulers } from "./schedulers.js";

export function scheduling(core: FeatureContext): RunningFeature<keyof typeof operations> {
  const { controller, runtime } = core;
  const schedulers = new Schedulers(core);
  const broker = { ...core, schedulers };
  return {
    operations: withServices(broker, operations),
    kafkaOperations: {},
    extensions: {
      schedule: {
        topicId: () => schedulers.topicId,
        check: (batch, access) => checkEnvelopes(broker, batch, access),
        schedulers: () => schedulers.all(),
      },
    },
    shares: { schedulers },
    exposed: { schedulers },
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
