// Queues (share groups): their operations, their metrics and their shutdown.

import type { MetricsText } from "../../monitoring/metrics-text.js";
import { within } from "../../util/within.js";
import { type FeatureContext, type RunningFeature, withServices } from "../feature.js";
import { RateLimits } from "./control/rate-limits.js";
import * as kafkaOperations from "./kafka/operations.js";
import * as operations from "./operations.js";
import { describeGroupQueues, type QueueFigures } from "./queue-figures.js";
import { QueueSettings } from "./queue-settings.js";
import { Queues } from "./queues.js";
import type { QueueBroker } from "./services.js";

/** A scrape waits this long for a group's figures, and omits them afterwards. */
const SCRAPE_MS = 3_000;

interface TopicFigures {
  readonly labels: { readonly group: string; readonly topic: string };
  readonly partitions: readonly QueueFigures[];
}

export function queues(
  core: FeatureContext,
): RunningFeature<keyof typeof operations, keyof typeof kafkaOperations> {
  const broker = { ...core, queues: new Queues(core), rateLimits: new RateLimits(core) };
  return {
    operations: withServices(broker, operations),
    kafkaOperations: withServices(broker, kafkaOperations),
    exposed: { queues: broker.queues },
    async metrics(text) {
      for (const [name, count] of Object.entries(broker.queues.counts)) {
        const outcome = name === "lockExpired" ? "lock_expired" : name;
        text.add("millrace_queue_records_total", count, { outcome });
      }
      addQueues(text, await figuresOf(broker), broker.runtime.clock.nowMs());
      addSettings(text, broker);
    },
    close() {
      broker.queues.close();
      broker.rateLimits.close();
      return Promise.resolve();
    },
  };
}

/** Returns the share groups that this node coordinates. */
const coordinatedQueues = ({ groups }: QueueBroker): string[] =>
  groups
    .all()
    .flatMap((coordinator) => [...coordinator.overview()])
    .filter(({ type }) => type === "share")
    .map(({ groupId }) => groupId);

function addSettings(text: MetricsText, broker: QueueBroker): void {
  const groups = coordinatedQueues(broker);
  for (const group of groups) {
    text.add("millrace_queue_paused", Number(new QueueSettings(group, broker).isPaused), { group });
  }
  for (const group of groups) {
    const limit = new QueueSettings(group, broker).rateLimit;
    if (limit !== null) {
      text.add("millrace_queue_rate_limit", (limit.max * 1000) / limit.perMs, { group });
    }
  }
}

async function figuresOf(broker: QueueBroker): Promise<TopicFigures[]> {
  const lists = coordinatedQueues(broker).map(async (group) => {
    const described = within(broker.runtime.clock, SCRAPE_MS, describeGroupQueues(broker, group));
    const all = (await described.catch(() => [])).filter(({ errorCode }) => errorCode === 0);
    return [...new Set(all.map(({ topic }) => topic))].map((topic) => ({
      labels: { group, topic },
      partitions: all.filter((each) => each.topic === topic),
    }));
  });
  return (await Promise.all(lists)).flat();
}

function addQueues(text: MetricsText, topics: readonly TopicFigures[], nowMs: number): void {
  for (const { labels, partitions } of topics) {
    for (const state of ["waiting", "running", "delayed"] as const) {
      const count = partitions.reduce((sum, each) => sum + each[state], 0);
      text.add("millrace_queue_records", count, { ...labels, state });
    }
  }
  for (const { labels, partitions } of topics) {
    const times = partitions.map(({ oldestTimestamp }) => oldestTimestamp).filter((at) => at >= 0);
    text.add("millrace_queue_oldest_seconds", (nowMs - Math.min(nowMs, ...times)) / 1000, labels);
  }
  for (const { labels, partitions } of topics) {
    text.add(
      "millrace_queue_full_partitions",
      partitions.filter((each) => each.isFull).length,
      labels,
    );
  }
}
