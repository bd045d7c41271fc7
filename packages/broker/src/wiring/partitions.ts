// Topics and their replicas: retries for logs that could not be created, and their metrics.

import { letterStanding, minInsyncReplicas, type TopicImage } from "@millrace/controller";
import { hasLetterSuffix } from "@millrace/protocol";
import { deletionTime } from "@millrace/runtime";
import { logFaultReporter } from "../monitoring/log-faults.js";
import type { MetricsText } from "../monitoring/metrics-text.js";
import type { PartitionSet } from "../partitions/partition-set.js";
import type { Part, PartContext } from "./part.js";

const RETRY_INTERVAL_MS = 2_000;
const SET_ASIDE_INTERVAL_MS = 5_000;

export const partitionsPart = (broker: PartContext): Part => ({
  timers: [
    {
      name: "missing logs",
      intervalMs: RETRY_INTERVAL_MS,
      run: () => broker.partitions.retryMissing(),
    },
    {
      name: "faults of logs",
      intervalMs: RETRY_INTERVAL_MS,
      run: logFaultReporter(broker.partitions, broker.runtime.stalls),
    },
    {
      name: "reporting and erasing records that were set aside",
      intervalMs: SET_ASIDE_INTERVAL_MS,
      run: () => broker.partitions.setAside?.tend(deletionTime(broker.runtime.clock)),
    },
    {
      name: "comparing records that were set aside with their partitions",
      intervalMs: SET_ASIDE_INTERVAL_MS,
      run: () => broker.partitions.copyWatch?.round(),
    },
  ],
  metrics(text, { withPartitions }) {
    addTopics(text, broker);
    addDeadLetters(text, broker);
    addReplicas(text, broker);
    addFollowers(text, broker);
    if (withPartitions) {
      addPartitions(text, broker.partitions);
    }
  },
});

function addTopics(text: MetricsText, { config, controller, partitions }: PartContext): void {
  const topics = [...controller.image.topicsById.values()];
  const areShown = topics.length <= config["metrics.topics.max"];
  text.add("millrace_metrics_topics_omitted", areShown ? 0 : topics.length);
  addUndelivered(text, partitions, { topics, areShown });
  if (!areShown) {
    return;
  }
  for (const { name, partitions: images, topicId } of topics) {
    const labels = { topic: name };
    const hosted = images.flatMap(({ partition }) => partitions.hosted(topicId, partition) ?? []);
    const traffic = hosted[0]?.traffic;
    const sizeBytes = hosted.reduce((sum, { log }) => sum + log.sizeBytes, 0);
    text.add("millrace_topic_appended_records_total", traffic?.appendedRecords ?? 0, labels);
    text.add("millrace_topic_appended_bytes_total", traffic?.appendedBytes ?? 0, labels);
    text.add("millrace_topic_fetched_bytes_total", traffic?.fetchedBytes ?? 0, labels);
    text.add("millrace_topic_size_bytes", sizeBytes, labels);
    text.add("millrace_topic_partitions", images.length, labels);
  }
}

/** A counter would hide the letters before its first scrape. Only topics with letters have a series, so it needs no limit. */
function addDeadLetters(text: MetricsText, { controller, partitions, runtime }: PartContext): void {
  for (const { name, partitions: images, topicId } of controller.image.topicsById.values()) {
    const standing = letterStanding(controller.image, topicId);
    const hasLetters = standing === "guessed" ? hasLetterSuffix(name) : standing === "declared";
    const newestMs = (hasLetters ? images : [])
      .map(({ partition }) => partitions.hosted(topicId, partition))
      .reduce((most, it) => Math.max(most, it?.isLeading ? it.log.newestTimestamp : -1), -1);
    if (newestMs >= 0) {
      const ageMs = Math.max(0, runtime.clock.nowMs() - newestMs);
      text.add("millrace_dead_letter_age_seconds", ageMs / 1000, { topic: name });
    }
  }
}

/** Beyond `metrics.topics.max` the topics share one series for each reason. Internal topics do not count. */
function addUndelivered(
  text: MetricsText,
  { undelivered }: PartitionSet,
  { areShown, topics }: { readonly areShown: boolean; readonly topics: readonly TopicImage[] },
): void {
  const sums = new Map<string, number>();
  for (const { name: topic, topicId } of topics.filter(({ isInternal }) => !isInternal)) {
    for (const [reason, count] of undelivered.of(topicId)) {
      if (areShown) {
        text.add("millrace_undelivered_records_total", count, { topic, reason });
      } else {
        sums.set(reason, (sums.get(reason) ?? 0) + count);
      }
    }
  }
  for (const [reason, count] of sums) {
    text.add("millrace_undelivered_records_total", count, { reason });
  }
}

function addReplicas(text: MetricsText, { controller, partitions }: PartContext): void {
  const states = { online: 0, quarantined: 0, offline: 0 };
  for (const { log } of partitions) {
    states[log.state] += 1;
  }
  for (const [state, count] of Object.entries(states)) {
    text.add("millrace_partitions", count, { state });
  }
  const images = [...controller.image.topicsById.values()].flatMap((topic) => topic.partitions);
  const led = images.filter(({ leader }) => leader === controller.nodeId);
  const underReplicated = led.filter(({ isr, replicas }) => isr.length < replicas.length);
  const underMinimum = led.filter(
    (partition) => partition.isr.length < minInsyncReplicas(controller.image, partition),
  );
  text.add("millrace_under_replicated_partitions", underReplicated.length);
  text.add("millrace_under_min_isr_partitions", underMinimum.length);
  const brokers = [...controller.image.brokers.values()];
  text.add("millrace_fenced_brokers", brokers.filter(({ isFenced }) => isFenced).length);
  text.add("millrace_leader_elections_total", controller.changes.elections);
  text.add("millrace_leaderless_partitions", images.filter(({ leader }) => leader < 0).length);
}

function addFollowers(text: MetricsText, { controller, partitions }: PartContext): void {
  const { changes, image, nodeId: self } = controller;
  text.add("millrace_isr_changes_total", changes.isrShrinks, { change: "shrink" });
  text.add("millrace_isr_changes_total", changes.isrExpansions, { change: "expand" });
  const others = [...image.brokers.keys()].filter((nodeId) => nodeId !== self);
  const worst = new Map(others.map((nodeId) => [nodeId, 0]));
  for (const { leader } of partitions) {
    for (const [nodeId, records] of leader?.lags() ?? []) {
      worst.set(nodeId, Math.max(worst.get(nodeId) ?? 0, records));
    }
  }
  for (const [follower, records] of worst) {
    text.add("millrace_replica_lag_records", records, { follower });
  }
}

function addPartitions(text: MetricsText, partitions: PartitionSet): void {
  for (const { highWatermark, log, logStartOffset, partition, topic } of partitions) {
    const labels = { topic, partition };
    text.add("millrace_partition_start_offset", logStartOffset, labels);
    text.add("millrace_partition_end_offset", log.logEndOffset, labels);
    text.add("millrace_partition_flushed_offset", log.syncedOffset, labels);
    text.add("millrace_partition_high_watermark", highWatermark, labels);
  }
}
