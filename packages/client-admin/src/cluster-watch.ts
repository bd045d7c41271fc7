// A cluster's traffic as one: each node's statistics, added up, and what changed since the time
// before.

import { isMillraceError, type NodeId } from "@millrace/protocol";
import type { Admin } from "./admin.js";
import type { BrokerDescription, ClusterDescription } from "./cluster/cluster.js";
import type { GroupStats, NodeStats, NodeStatsOptions, TopicStats } from "./cluster/stats.js";

/** A topic over all nodes. */
export interface TopicTraffic extends TopicStats {
  /** Per second, since the reading before; undefined in the first. */
  readonly recordsPerSecond: number | undefined;
  readonly bytesPerSecond: number | undefined;
  readonly fetchedBytesPerSecond: number | undefined;
}

/** One reading of a `ClusterWatch`. */
export interface ClusterTraffic {
  readonly cluster: ClusterDescription;
  /** In the order of `cluster.brokers`; undefined: it did not answer. */
  readonly nodes: readonly (NodeStats | undefined)[];
  /** The traffic of each topic. */
  readonly topics: readonly TopicTraffic[];
  /** The figures of each group. */
  readonly groups: readonly GroupStats[];
  /**
   * A series of all nodes: sums of rates and sizes, the worst of latencies (`...Us`). `NaN` where
   * no node ran. Names as in `NodeStats.series`.
   */
  series(name: string): readonly number[];
}

interface Counted {
  readonly atMs: number;
  readonly topic: TopicStats;
}

/** Shorter spans make rates jump; the counts of one question are used for the next. */
const SPAN_MS_MIN = 500;
const SPAN_MS_MAX = 60_000;
const NODE_TIMEOUT_MS = 5_000;
/** A node that does not respond for this long is silent while others answer. */
const SILENT_AFTER_MS = 1_000;

/** Reads a cluster's statistics again and again. */
export class ClusterWatch {
  readonly #admin: Pick<Admin, "describeCluster" | "describeStats">;
  readonly #before = new Map<string, Counted>();
  /** Nodes that did not answer the last time: they are asked, and not waited for. */
  readonly #silent = new Set<NodeId>();

  constructor(admin: Pick<Admin, "describeCluster" | "describeStats">) {
    this.#admin = admin;
  }

  /**
   * Waits at most a second for a node while others answer.
   * @throws MillraceError when no node answers
   */
  async read(options: Omit<NodeStatsOptions, "nodeId"> = {}): Promise<ClusterTraffic> {
    const cluster = await this.#admin.describeCluster(
      options.signal === undefined ? {} : { signal: options.signal },
    );
    const nodes = await this.#ask(cluster.brokers, options);
    const answered = nodes.filter((node) => node !== undefined);
    const atMs = Math.max(...answered.map(({ nowMs }) => nowMs));
    return {
      cluster,
      nodes,
      topics: sumTopics(answered).map((topic) => this.#withRates(topic, atMs)),
      groups: answered.flatMap(({ groups }) => groups),
      series: (name) => sumSeries(answered, name),
    };
  }

  /**
   * Waits for the nodes that answered the last time. When none of them does, each node gets its
   * full time.
   */
  async #ask(
    brokers: readonly BrokerDescription[],
    options: Omit<NodeStatsOptions, "nodeId">,
  ): Promise<ClusterTraffic["nodes"]> {
    const nodes = brokers.map((): NodeStats | undefined => undefined);
    let failure: unknown;
    let refusal: unknown;
    const ask = async (nodeId: NodeId, index: number, timeoutMs: number): Promise<void> => {
      try {
        nodes[index] = await this.#admin.describeStats({ timeoutMs, ...options, nodeId });
        this.#silent.delete(nodeId);
      } catch (error) {
        if (isMillraceError(error) && error.code === "CLUSTER_AUTHORIZATION_FAILED") {
          // The node has answered, and the others would say the same.
          refusal = error;
          this.#silent.delete(nodeId);
        } else {
          failure ??= error;
          this.#silent.add(nodeId);
        }
      }
    };
    const quick: Promise<void>[] = [];
    const all: Promise<void>[] = [];
    for (const [index, { nodeId, state }] of brokers.entries()) {
      const isQuick = brokers.length > 1 && state !== "fenced" && !this.#silent.has(nodeId);
      const answer = ask(nodeId, index, isQuick ? SILENT_AFTER_MS : NODE_TIMEOUT_MS);
      all.push(answer);
      if (isQuick) {
        quick.push(answer);
      }
    }
    await Promise.all(quick.length > 0 ? quick : all);
    if (nodes.some((node) => node !== undefined)) {
      // A copy: what comes later is for the next reading.
      return [...nodes];
    }
    if (refusal !== undefined || quick.length === 0) {
      throw refusal ?? failure;
    }
    return this.#ask(brokers, options);
  }

  #withRates(topic: TopicStats, atMs: number): TopicTraffic {
    const before = this.#before.get(topic.topicId);
    const spanMs = before === undefined ? 0 : atMs - before.atMs;
    if (before === undefined || spanMs >= SPAN_MS_MIN) {
      this.#before.set(topic.topicId, { atMs, topic });
    }
    const rate = (name: "appendedRecords" | "appendedBytes" | "fetchedBytes") =>
      before === undefined || spanMs <= 0 || spanMs > SPAN_MS_MAX
        ? undefined
        : (Math.max(0, topic[name] - before.topic[name]) * 1000) / spanMs;
    return {
      ...topic,
      recordsPerSecond: rate("appendedRecords"),
      bytesPerSecond: rate("appendedBytes"),
      fetchedBytesPerSecond: rate("fetchedBytes"),
    };
  }
}

function sumTopics(nodes: readonly NodeStats[]): readonly TopicStats[] {
  const [first, ...others] = nodes;
  if (first !== undefined && others.length === 0) {
    return first.topics;
  }
  const sums = new Map<string, TopicStats>();
  for (const topic of nodes.flatMap(({ topics }) => topics)) {
    const known = sums.get(topic.topicId);
    sums.set(topic.topicId, known === undefined ? topic : sumOf(known, topic));
  }
  return [...sums.values()];
}

const sumOf = (one: TopicStats, other: TopicStats): TopicStats => ({
  ...one,
  ledCount: one.ledCount + other.ledCount,
  records: one.records + other.records,
  sizeBytes: one.sizeBytes + other.sizeBytes,
  appendedRecords: one.appendedRecords + other.appendedRecords,
  appendedBytes: one.appendedBytes + other.appendedBytes,
  fetchedBytes: one.fetchedBytes + other.fetchedBytes,
  lastAppendMs: Math.max(one.lastAppendMs, other.lastAppendMs),
  cleanupPolicy: one.cleanupPolicy === "" ? other.cleanupPolicy : one.cleanupPolicy,
  state: one.state === "online" ? other.state : one.state,
  ...(other.historyExpiresBy !== undefined && { historyExpiresBy: other.historyExpiresBy }),
});

function sumSeries(nodes: readonly NodeStats[], name: string): readonly number[] {
  const all = nodes.map(({ series }) => series[name] ?? []);
  const length = Math.max(0, ...all.map((each) => each.length));
  return Array.from({ length }, (_, index) => {
    const values = all
      .map((each) => each[each.length - length + index] ?? -1)
      .filter((value) => value >= 0);
    if (values.length === 0) {
      return Number.NaN;
    }
    return name.endsWith("Us")
      ? Math.max(...values)
      : values.reduce((sum, value) => sum + value, 0);
  });
}
