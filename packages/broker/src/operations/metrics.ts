// The response to `GET /metrics`: every known series is there with 0 from the start, so that nothing begins with a jump.

import { type ClusterMetadata, minInsyncReplicas, type PartitionImage } from "@millrace/controller";
import { apis } from "@millrace/protocol";
import type { LogManager } from "@millrace/storage";
import type { BrokerConfig } from "../broker-config.js";
import type { Partition } from "../partitions/partition.js";
import type { PartitionSet } from "../partitions/partition-set.js";
import type { Quotas } from "../security/quotas.js";
import type { BrokerFigures } from "./broker-figures.js";
import type { BrokerStatus } from "./health.js";
import { MetricsText } from "./metrics-text.js";
import type { Registration } from "./registration.js";

/** A consumer group, as far as its figures go. */
export interface GroupFigures {
  readonly groupId: string;
  readonly state: string;
  readonly memberCount: number;
  readonly epoch: number;
  /** Partitions that `topics` does not cover, because this node has no replica of them. */
  readonly omittedPartitions?: number;
  readonly topics: readonly {
    readonly topic: string;
    readonly records: number;
    /** The age of the oldest of them; undefined if unknown. */
    readonly ageMs: number | undefined;
  }[];
}

export interface MetricsSource {
  readonly config: BrokerConfig;
  readonly controller: ClusterMetadata;
  readonly logs: LogManager;
  readonly partitions: PartitionSet;
  readonly registration: Pick<Registration, "isControllerSilent">;
  readonly figures: BrokerFigures;
  readonly status: BrokerStatus;
  /** Background operations that keep failing. */
  readonly stallCount: number;
  readonly softwareVersion: string;
  readonly connections: number;
  readonly requestQueueBytes: number;
  readonly responseQueueBytes: number;
  readonly groups: Iterable<GroupFigures>;
  readonly quotas: Pick<Quotas, "waits">;
}

const groupStates = ["empty", "assigning", "reconciling", "stable"] as const;
const partitionStates = ["online", "quarantined", "offline"] as const;

/** `withPartitions`: four series for each partition besides. */
export function metricsText(source: MetricsSource, withPartitions: boolean): string {
  const text = new MetricsText();
  addNode(text, source);
  addRequests(text, source.figures);
  addTopics(text, source);
  addReplicas(text, source);
  addFollowers(text, source);
  addQuorum(text, source.controller);
  addGroups(text, source.groups);
  addStorage(text, source);
  addProcess(text, source.figures);
  if (withPartitions) {
    addPartitions(text, source.partitions);
  }
  return text.toString();
}

function addNode(text: MetricsText, source: MetricsSource): void {
  const { figures, softwareVersion: version } = source;
  const node_version = figures.platform.nodeVersion;
  text.add("millrace_build_info", 1, { version, node_version });
  text.add("millrace_ready", source.status === "running" ? 1 : 0);
  text.add("millrace_controller_silent", source.registration.isControllerSilent ? 1 : 0);
  text.add("millrace_stalled_operations", source.stallCount);
  text.add("millrace_connections", source.connections);
  text.add("millrace_connections_opened_total", figures.openedConnections);
  text.add("millrace_failed_logins_total", figures.failedLogins);
  for (const { clientId: client_id, ms, user } of source.quotas.waits.values()) {
    text.add("millrace_throttled_seconds_total", ms / 1000, { user, client_id });
  }
  for (const [reason, count] of Object.entries(figures.refusedConnections)) {
    text.add("millrace_connections_refused_total", count, { reason });
  }
  text.add("millrace_received_bytes_total", figures.receivedBytes);
  text.add("millrace_sent_bytes_total", figures.sentBytes);
  text.add("millrace_request_queue_bytes", source.requestQueueBytes);
  text.add("millrace_response_queue_bytes", source.responseQueueBytes);
}

function addRequests(text: MetricsText, figures: BrokerFigures): void {
  for (const api of Object.keys(apis) as (keyof typeof apis)[]) {
    text.add("millrace_requests_total", figures.requests[api], { api });
  }
  for (const [key, count] of figures.errors) {
    const [api = "", code = ""] = key.split(" ");
    text.add("millrace_request_errors_total", count, { api, code });
  }
  for (const [api, histogram] of Object.entries(figures.durations)) {
    text.addDurations("millrace_request_duration_seconds", histogram, { api });
  }
}

function addTopics(text: MetricsText, { config, controller, partitions }: MetricsSource): void {
  const topics = [...controller.image.topicsById.values()];
  const areShown = topics.length <= config["metrics.topics.max"];
  text.add("millrace_metrics_topics_omitted", areShown ? 0 : topics.length);
  if (!areShown) {
    return;
  }
  const rows = topics.map(({ name, partitions: images, topicId }) => {
    const hosted = images.flatMap(({ partition }) => partitions.hosted(topicId, partition) ?? []);
    return {
      labels: { topic: name },
      count: images.length,
      traffic: hosted[0]?.traffic,
      sizeBytes: hosted.reduce((sum, { log }) => sum + log.sizeBytes, 0),
    };
  });
  for (const { labels, traffic } of rows) {
    text.add("millrace_topic_appended_records_total", traffic?.appendedRecords ?? 0, labels);
  }
  for (const { labels, traffic } of rows) {
    text.add("millrace_topic_appended_bytes_total", traffic?.appendedBytes ?? 0, labels);
  }
  for (const { labels, traffic } of rows) {
    text.add("millrace_topic_fetched_bytes_total", traffic?.fetchedBytes ?? 0, labels);
  }
  for (const { labels, sizeBytes } of rows) {
    text.add("millrace_topic_size_bytes", sizeBytes, labels);
  }
  for (const { count, labels } of rows) {
    text.add("millrace_topic_partitions", count, labels);
  }
}

function addReplicas(text: MetricsText, { controller, partitions }: MetricsSource): void {
  const states = { online: 0, quarantined: 0, offline: 0 };
  for (const { log } of partitions) {
    states[log.state] += 1;
  }
  for (const state of partitionStates) {
    text.add("millrace_partitions", states[state], { state });
  }
  const images: PartitionImage[] = [];
  for (const topic of controller.image.topicsById.values()) {
    images.push(...topic.partitions);
  }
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

function addFollowers(text: MetricsText, { controller, partitions }: MetricsSource): void {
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

function addQuorum(text: MetricsText, { quorum, storedOffset }: ClusterMetadata): void {
  const { endOffset, progress, term, voters } = quorum;
  const isLeader = progress.length > 0;
  const reached = voters.map(
    ({ nodeId }) => progress.find((known) => known.nodeId === nodeId)?.matchedOffset ?? 0,
  );
  text.add("millrace_raft_is_leader", isLeader ? 1 : 0);
  text.add("millrace_raft_term", term);
  text.add("millrace_raft_voters", voters.length);
  text.add("millrace_raft_commit_offset", storedOffset);
  text.add(
    "millrace_raft_voter_lag_records",
    isLeader ? endOffset - Math.min(endOffset, ...reached) : 0,
  );
}

function addGroups(text: MetricsText, groups: Iterable<GroupFigures>): void {
  const all = [...groups];
  for (const state of groupStates) {
    text.add("millrace_groups", all.filter((group) => group.state === state).length, { state });
  }
  for (const { groupId: group, memberCount } of all) {
    text.add("millrace_group_members", memberCount, { group });
  }
  for (const { epoch, groupId: group } of all) {
    text.add("millrace_group_rebalances_total", epoch, { group });
  }
  for (const { groupId: group, omittedPartitions = 0 } of all) {
    text.add("millrace_group_lag_omitted_partitions", omittedPartitions, { group });
  }
  const lags = all.flatMap(({ groupId: group, topics }) =>
    topics.map(({ ageMs, records, topic }) => ({ labels: { group, topic }, ageMs, records })),
  );
  for (const { labels, records } of lags) {
    text.add("millrace_group_lag_records", records, labels);
  }
  for (const { ageMs, labels } of lags) {
    if (ageMs !== undefined) {
      text.add("millrace_group_lag_seconds", ageMs / 1000, labels);
    }
  }
}

function addStorage(text: MetricsText, { figures, logs }: MetricsSource): void {
  for (const [way, histogram] of Object.entries(figures.commits)) {
    text.addDurations("millrace_commit_duration_seconds", histogram, { way });
  }
  const { cleaner, isDiskFull, scrubTotals } = logs;
  const usedBytes = logs.logs().reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  text.add("millrace_commits_waiting", figures.commitsWaiting);
  text.add("millrace_storage_used_bytes", usedBytes);
  text.add("millrace_storage_free_bytes", figures.platform.diskFreeBytes);
  text.add("millrace_storage_capacity_bytes", figures.platform.diskCapacityBytes);
  text.add("millrace_storage_full", isDiskFull ? 1 : 0);
  for (const [source, bytes] of Object.entries(figures.readBytes)) {
    text.add("millrace_read_bytes_total", bytes, { source });
  }
  text.add("millrace_scrub_verified_bytes_total", scrubTotals.verifiedBytes);
  text.add("millrace_scrub_damages_total", scrubTotals.damages);
  text.add("millrace_cleaner_removed_bytes_total", cleaner.totals.removedBytes);
  const lastPassSeconds = Math.max(0, cleaner.totals.lastPassMs) / 1000;
  text.add("millrace_cleaner_last_pass_timestamp_seconds", lastPassSeconds);
}

function addProcess(text: MetricsText, { platform }: BrokerFigures): void {
  text.add("millrace_event_loop_stalls_total", platform.loopStalls);
  text.add("millrace_event_loop_utilization_ratio", platform.loopUtilization);
  text.add("process_cpu_seconds_total", platform.cpuSeconds);
  text.add("process_resident_memory_bytes", platform.residentBytes);
  text.add("process_open_fds", platform.openFiles);
  text.add("process_start_time_seconds", platform.startedAtMs / 1000);
  text.add("nodejs_eventloop_lag_p99_seconds", platform.loopDelayP99Ms / 1000);
  text.add("nodejs_heap_size_used_bytes", platform.heapUsedBytes);
  const { gcCount: count, gcSeconds: seconds } = platform;
  text.addSummary("nodejs_gc_duration_seconds", { count, seconds });
}

const partitionMarks = [
  ["millrace_partition_start_offset", (partition: Partition) => partition.logStartOffset],
  ["millrace_partition_end_offset", ({ log }: Partition) => log.logEndOffset],
  ["millrace_partition_flushed_offset", ({ log }: Partition) => log.syncedOffset],
  ["millrace_partition_high_watermark", (partition: Partition) => partition.highWatermark],
] as const;

function addPartitions(text: MetricsText, partitions: PartitionSet): void {
  for (const [name, read] of partitionMarks) {
    for (const partition of partitions) {
      const labels = { topic: partition.topic, partition: partition.partition };
      text.add(name, read(partition), labels);
    }
  }
}
