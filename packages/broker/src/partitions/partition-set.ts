// The partitions this node hosts: follows the metadata, gives every partition of the image its log
// and its leader state, and takes away what was deleted. Creating and deleting logs is slow, so
// each topic has a chain of such work, and `whenReady` resolves when a topic's is done.

import {
  type ClusterMetadata,
  clusterTopicDefaults,
  copiedPartition,
  groupConfigs,
  holdRefusalOf,
  isTopicDefaultRecord,
  type MetadataRecord,
  type PartitionImage,
  queueObjects,
  readOnlyReason,
  segmentsFollowRetention,
  type TopicImage,
  topicConfig,
  topicRoles,
} from "@millrace/controller";
import {
  type LeaderEpoch,
  MillraceError,
  type NodeId,
  SCHEDULED_TOPIC,
  type WireErrorName,
} from "@millrace/protocol";
import type { Logger, ServerRuntime } from "@millrace/runtime";
import {
  entriesInForce,
  type Log,
  type LogConfig,
  type LogManager,
  parseLogConfig,
  retentionRolls,
  topicConfigKeys,
} from "@millrace/storage";
import type { MoveLimits } from "../replication/move-limits.js";
import type { Replication } from "../replication/replication.js";
import type { AppendServices } from "./appending/appender.js";
import { CompressedContents } from "./appending/compressed-contents.js";
import type { SubjectLookup } from "./appending/schema-check.js";
import { CoordinatorLoads } from "./coordinator-loads.js";
import { inParallel } from "./in-parallel.js";
import { Leaderships, type LeadershipsOptions, type LeaderWork } from "./leaderships.js";
import { ConfirmedLogs } from "./log-life/confirmed-logs.js";
import { type LogProblem, LogRemovals, logProblem } from "./log-life/log-removals.js";
import { hasStrayLogs, removeStrayLogs } from "./log-life/stray-logs.js";
import { BrokerNames } from "./names/broker-names.js";
import { hasOnlyCopies } from "./only-copies.js";
import { Partition } from "./partition.js";
import { ProducerOwners } from "./producers/producer-owners.js";
import { BrokerIds, type IdsRuntime } from "./record-ids/broker-ids.js";
import { type HeldTombstones, ReplicaCleaning } from "./replica-cleaning.js";
import { Traffic } from "./traffic.js";
import { UndeliveredRecords } from "./undelivered-records.js";
import type { Tiering } from "./whole-log.js";

/** The calls from partitions into features. */
export interface PartitionExtensions {
  readonly subjects?: SubjectLookup;
  readonly tombstoneHolds?: HeldTombstones;
  readonly remoteLogs?: () => Tiering["remote"];
}

export interface PartitionSetOptions {
  readonly runtime: IdsRuntime & Pick<ServerRuntime, "diagnostics">;
  readonly logs: LogManager;
  readonly controller: ClusterMetadata;
  /** Absent on a node that is alone. */
  readonly replication?: Replication | undefined;
  readonly extensions?: PartitionExtensions;
  readonly recordIdsMax: number;
  readonly topicDefaults: Readonly<Record<string, string>>;
}

export type Lookup =
  | {
      readonly ok: true;
      readonly partition: Partition;
      /** True for a topic that only brokers write to. */
      readonly isInternal: boolean;
    }
  | { readonly ok: false; readonly error: WireErrorName };

export interface CurrentLeader {
  readonly leaderId: NodeId;
  readonly leaderEpoch: LeaderEpoch;
}

const missing = (error: WireErrorName): Lookup => ({ ok: false, error });

interface HostedTopic {
  readonly traffic: Traffic;
  /** By partition number; undefined while its log is missing. */
  readonly partitions: (Partition | undefined)[];
  /** The end of the chain of log creations; never rejects. */
  pending: Promise<void>;
  /** Why logs are missing, after the chain ended. */
  problem: LogProblem | undefined;
}

/**
 * A topic with a higher limit gets no larger batches: a user who may set that key must not control
 * other clients' memory.
 */
const SHARED_MESSAGE_BYTES_MAX = 256 * 1024 * 1024;

/** A delivered or cancelled record leaves the disks within a day, however quiet the delay log is. */
const DELAY_LOG_DEFAULTS = { "max.compaction.lag.ms": String(86_400_000) };

export class PartitionSet {
  /** The traffic of all topics, including deleted ones. */
  readonly traffic = new Traffic();
  readonly undelivered = new UndeliveredRecords();
  readonly loads: CoordinatorLoads;
  readonly tiering: Tiering;
  readonly recordIds: BrokerIds;
  readonly names: BrokerNames;
  readonly cleaning: ReplicaCleaning;
  readonly #appendServices: AppendServices;
  readonly #options: PartitionSetOptions;
  readonly #logger: Logger;
  readonly #topics = new Map<string, HostedTopic>();
  readonly #removals: LogRemovals;
  readonly #confirmed: ConfirmedLogs;
  readonly #configListeners = new Set<() => void>();
  readonly #leaderships = new Set<Leaderships<LeaderWork>>();
  /** The partitions whose changes the leaderships have yet to follow. */
  readonly #changed = new Set<Partition>();
  readonly #unsubscribe: () => void;
  #noting: Promise<void> = Promise.resolve();

  private constructor(options: PartitionSetOptions) {
    this.#options = options;
    this.loads = new CoordinatorLoads(options.runtime.clock);
    const { controller, extensions, runtime } = options;
    this.tiering = {
      runtime,
      controller,
      get remote() {
        return extensions?.remoteLogs?.();
      },
    };
    this.cleaning = new ReplicaCleaning({
      controller,
      extensions,
      logs: options.logs,
      partitions: this,
    });
    this.names = new BrokerNames(runtime, controller, options.logs.names);
    this.names.indexes.cacheFiltersOf(options.recordIdsMax);
    this.recordIds = new BrokerIds(runtime, controller, {
      nameHash: this.names.indexes.hash,
      idsMax: options.recordIdsMax,
      undelivered: this.undelivered,
    });
    this.#logger = options.runtime.logger.child({ component: "partitions" });
    this.#appendServices = {
      compute: runtime.compute,
      contents: new CompressedContents(runtime),
      producers: new ProducerOwners(controller),
      schemas: extensions ?? {},
      recordIds: this.recordIds,
      names: this.names,
      holdRefusal: (topicId) => holdRefusalOf(controller.image, topicId),
      readOnlyReason: (topicId) => readOnlyReason(controller.image, topicId),
    };
    this.#removals = new LogRemovals(options.logs, { ...options.runtime, logger: this.#logger });
    this.#confirmed = new ConfirmedLogs(
      options.controller,
      options.runtime.stalls,
      (topicId, partition) => this.hosted(topicId, partition),
    );
    this.#unsubscribe = options.controller.subscribe((records) => this.#follow(records));
  }

  /** Gives every partition of the image its log, and sets aside logs the metadata does not know. */
  static async open(options: PartitionSetOptions): Promise<PartitionSet> {
    // The metadata can change during a pass. The set follows it only when no stray is left.
    while (hasStrayLogs(options)) {
      await removeStrayLogs(options);
    }
    const set = new PartitionSet(options);
    for (const topicId of options.controller.image.topicsById.keys()) {
      set.#ensure(topicId);
    }
    set.#noteOnlyCopies();
    await set.settled();
    return set;
  }

  get moves(): MoveLimits | undefined {
    return this.#options.replication?.moves;
  }

  /** Absent on a node that is alone. */
  get setAside(): Replication["setAside"] | undefined {
    return this.#options.replication?.setAside;
  }

  get copyWatch(): Replication["copyWatch"] | undefined {
    return this.#options.replication?.copyWatch;
  }

  /** Hosted partitions that work. */
  *[Symbol.iterator](): IterableIterator<Partition> {
    for (const topic of this.#topics.values()) {
      for (const partition of topic.partitions) {
        if (partition !== undefined) {
          yield partition;
        }
      }
    }
  }

  /** Returns the partition if this node has a replica of it, as leader or follower. */
  hosted(topicId: string, partition: number): Partition | undefined {
    return this.#topics.get(topicId)?.partitions[partition];
  }

  /** The partition, if it exists and this node leads it. */
  find(topicId: string, partition: number): Lookup {
    const image = this.#options.controller.image.topicsById.get(topicId);
    if (image === undefined) {
      return missing("UNKNOWN_TOPIC_ID");
    }
    const partitionImage = image.partitions[partition];
    if (partitionImage === undefined) {
      return missing("UNKNOWN_TOPIC_OR_PARTITION");
    }
    if (partitionImage.leader !== this.#options.controller.nodeId) {
      return missing("NOT_LEADER_OR_FOLLOWER");
    }
    const topic = this.#topics.get(topicId);
    const hosted = topic?.partitions[partition];
    if (hosted?.isLeading === true) {
      return { ok: true, partition: hosted, isInternal: image.isInternal };
    }
    return missing(topic?.problem?.error ?? "LEADER_NOT_AVAILABLE");
  }

  /** As `find`. @throws MillraceError why this node does not serve the partition */
  led(topicId: string, partition: number): Partition {
    const lookup = this.find(topicId, partition);
    if (!lookup.ok) {
      throw new MillraceError(lookup.error);
    }
    return lookup.partition;
  }

  /** Returns those partitions of a topic that `find` finds. */
  ledOf({ partitions, topicId }: TopicImage): Partition[] {
    const lookups = partitions.map(({ partition }) => this.find(topicId, partition));
    return lookups.flatMap((lookup) => (lookup.ok ? [lookup.partition] : []));
  }

  /**
   * Returns the partition's leader as far as this node knows; null without a leader or without such
   * a partition.
   */
  currentLeader(topicId: string, partition: number): CurrentLeader | null {
    const image = this.#options.controller.image.topicsById.get(topicId)?.partitions[partition];
    return image === undefined || image.leader < 0
      ? null
      : { leaderId: image.leader, leaderEpoch: image.leaderEpoch };
  }

  /**
   * As `find`, for a client that changes records: one bad record in an internal topic could stop
   * its coordinator.
   */
  findWritable(topicId: string, partition: number): Lookup {
    const lookup = this.find(topicId, partition);
    return lookup.ok && lookup.isInternal ? missing("POLICY_VIOLATION") : lookup;
  }

  /** Resolves when the work on a topic's logs is done, with why some are missing, if so. */
  async whenReady(topicId: string): Promise<LogProblem | undefined> {
    const topic = this.#topics.get(topicId);
    await topic?.pending;
    return topic?.problem;
  }

  /** Resolves when a deleted topic's logs are gone from its name, or with why they are not yet. */
  async whenRemoved(topicId: string): Promise<LogProblem | undefined> {
    return await this.#removals.whenDone(topicId);
  }

  /** Returns a topic's effective settings: its own entries over the defaults. */
  configEntries(topic: string): Record<string, string> {
    const own = Object.fromEntries(topicConfig(this.#options.controller.image, topic));
    return entriesInForce(this.#defaultsOf(topic), own);
  }

  #defaultsOf(topic: string): Record<string, string> {
    const { controller, topicDefaults } = this.#options;
    const cluster = clusterTopicDefaults(controller.image, topic);
    // Only a partition with one replica reads the minimum from its log, and it must stay writable.
    const minimum = "min.insync.replicas" in cluster && { "min.insync.replicas": "1" };
    const erasure = topic === SCHEDULED_TOPIC && DELAY_LOG_DEFAULTS;
    return { ...topicDefaults, ...cluster, ...minimum, ...erasure };
  }

  config(topic: string): LogConfig {
    const entries = this.configEntries(topic);
    // A broker's start-up value can lift the minimum lag above a topic's own maximum. The minimum
    // wins, because it keeps more.
    const minimum = entries["min.compaction.lag.ms"];
    if (minimum !== undefined && Number(minimum) > Number(entries["max.compaction.lag.ms"])) {
      entries["max.compaction.lag.ms"] = minimum;
    }
    const config = parseLogConfig(entries);
    return segmentsFollowRetention(this.#options.controller.image, topic)
      ? Object.freeze({ ...config, ...retentionRolls(config, entries) })
      : config;
  }

  /**
   * A topic's `max.message.bytes`; without a name the largest of all topics, as far as it may
   * concern all connections.
   */
  maxMessageBytes(topic?: string): number {
    const key = "max.message.bytes";
    if (topic !== undefined) {
      return Number(this.#settingOf(topic, key));
    }
    const { image } = this.#options.controller;
    const fallback = Number(this.#defaultsOf("")[key] ?? topicConfigKeys[key].default);
    // A lowered cluster setting must not limit other requests, or those for internal topics.
    const initial = Number(this.#options.topicDefaults[key] ?? topicConfigKeys[key].default);
    let largest = Math.max(fallback, initial);
    for (const entries of image.configs.values()) {
      largest = Math.max(largest, Number(entries.get(key) ?? 0));
    }
    return Math.min(largest, SHARED_MESSAGE_BYTES_MAX);
  }

  /** The size of the largest batch that a topic takes: a batch must also fit into a segment. */
  maxBatchBytes(topic: string): number {
    return Math.min(this.maxMessageBytes(topic), Number(this.#settingOf(topic, "segment.bytes")));
  }

  /** How long compaction keeps a topic's tombstones; undefined if the topic is not compacted. */
  deleteRetentionMs(topic: string): number | undefined {
    return this.#settingOf(topic, "cleanup.policy").includes("compact")
      ? Math.min(Number(this.#settingOf(topic, "delete.retention.ms")), Number.MAX_SAFE_INTEGER)
      : undefined;
  }

  #settingOf(topic: string, key: keyof typeof topicConfigKeys): string {
    const own = topicConfig(this.#options.controller.image, topic).get(key);
    return String(own ?? this.#defaultsOf(topic)[key] ?? topicConfigKeys[key].default);
  }

  /** Calls back after topics came, went or changed their configuration. */
  onChange(listener: () => void): void {
    this.#configListeners.add(listener);
  }

  /**
   * Calls `start` for each partition that this node leads and that passes `filter`, now and later,
   * and stops that work when either ends. The filter runs again when a partition's role or
   * configuration changes. Neither function may throw.
   */
  whileLeading<Work extends LeaderWork>(
    filter: (partition: Partition) => boolean,
    start: (partition: Partition) => Work,
  ): Leaderships<Work> {
    return this.#runWork({ filter, start, isForAnyRole: false });
  }

  /** As `whileLeading`, for the replicas in any role. Work that was registered earlier starts first. */
  whileHosting<Work extends LeaderWork>(
    filter: (partition: Partition) => boolean,
    start: (partition: Partition) => Work,
  ): Leaderships<Work> {
    return this.#runWork({ filter, start, isForAnyRole: true });
  }

  #runWork<Work extends LeaderWork>(
    work: Pick<LeadershipsOptions<Work>, "filter" | "isForAnyRole" | "start">,
  ): Leaderships<Work> {
    const leaderships: Leaderships<Work> = new Leaderships({
      nodeId: this.#options.controller.nodeId,
      hosted: this,
      ...work,
      onDetached: () => this.#leaderships.delete(leaderships),
    });
    this.#leaderships.add(leaderships);
    leaderships.refresh();
    return leaderships;
  }

  /** Tries again what failed before (a full disk, say). */
  retryMissing(): void {
    for (const [topicId, topic] of this.#topics) {
      if (topic.problem !== undefined) {
        this.#ensure(topicId);
      }
    }
    this.#removals.retry();
    this.#noteOnlyCopies();
    this.#confirmed.confirm();
  }

  /** Waits for log creations and deletions under way. */
  async settled(): Promise<void> {
    await Promise.all([...this.#topics.values()].map((topic) => topic.pending));
    await Promise.all([...this.#removals.underWay, this.#noting]);
  }

  /** Stops following the metadata and waits for work under way. */
  async close(): Promise<void> {
    this.#unsubscribe();
    this.#confirmed.close();
    await this.#options.replication?.close();
    await this.settled();
  }

  #follow(records: readonly MetadataRecord[]): void {
    const created = new Set<string>();
    const { topicsByName } = this.#options.controller.image;
    const reconfigured = new Set(records.some(isTopicDefaultRecord) ? topicsByName.keys() : []);
    for (const record of records) {
      if (record.kind === "partition") {
        created.add(record.body.topicId);
      } else if (record.kind === "removeTopic") {
        // Perhaps it came and went in the same batch.
        created.delete(record.body.topicId);
        this.#remove(record.body.topicId);
      } else if (record.kind === "partitionChange") {
        const { partition, topicId } = record.body;
        if (this.#update(topicId, partition) === "missing") {
          created.add(topicId);
        }
      } else if (record.kind === "config" && record.body.resourceType === "topic") {
        reconfigured.add(record.body.resourceName);
      } else {
        const copied = copiedPartition(record);
        if (copied !== undefined) {
          this.#update(copied.topicId, copied.partition);
        }
      }
    }
    for (const topicId of created) {
      this.#ensure(topicId);
    }
    for (const name of reconfigured) {
      this.#reconfigure(name);
    }
    this.#announceChanges(records);
  }

  /** Runs after a whole batch of records, so that new work sees all of them applied. */
  #announceChanges(records: readonly MetadataRecord[]): void {
    for (const partition of this.#changed) {
      this.#changed.delete(partition);
      this.#followLeadership(partition);
    }
    // The listeners' work grows with the metadata, and there may be very many groups and queues.
    const quiet = [groupConfigs, queueObjects, topicRoles];
    if (!records.every((record) => quiet.some((table) => table.owns(record)))) {
      this.#noteOnlyCopies();
      for (const listener of this.#configListeners) {
        listener();
      }
    }
  }

  #noteOnlyCopies(): void {
    const { controller, logs, replication, runtime } = this.#options;
    if (replication !== undefined) {
      const work = { operation: "noting whether other brokers have all records" };
      this.#noting = logs.noteOnlyCopies(hasOnlyCopies(controller.image, controller.nodeId)).then(
        () => runtime.stalls?.resolved(work),
        (error: unknown) => runtime.stalls?.retrying(work, error),
      );
    }
  }

  #followLeadership(partition: Partition): void {
    for (const leaderships of this.#leaderships) {
      leaderships.follow(partition);
    }
  }

  #update(topicId: string, number: number): "missing" | undefined {
    const { nodeId, image } = this.#options.controller;
    const partition = image.topicsById.get(topicId)?.partitions[number];
    const topic = this.#topics.get(topicId);
    const hosted = topic?.partitions[number];
    const isReplica = partition?.replicas.includes(nodeId) === true;
    if (partition === undefined || hosted === undefined) {
      return isReplica ? "missing" : undefined;
    }
    this.#changed.add(hosted);
    if (isReplica) {
      hosted.update(partition);
    } else if (topic !== undefined) {
      // Others have it now.
      topic.partitions[number] = undefined;
      hosted.remove(partition);
      this.#removals.remove(`${topicId}-${number}`, Promise.resolve([hosted.log]));
    }
    return undefined;
  }

  #reconfigure(name: string): void {
    const image = this.#options.controller.image.topicsByName.get(name);
    const hosted = image && this.#topics.get(image.topicId);
    if (hosted !== undefined) {
      const config = this.config(name);
      for (const partition of hosted.partitions.filter((each) => each !== undefined)) {
        partition.updateConfig(config);
        this.#changed.add(partition);
      }
    }
  }

  /** Gives the topic's partitions their logs, after whatever is under way for it. Never rejects. */
  #ensure(topicId: string): void {
    const topic = this.#topics.get(topicId) ?? {
      traffic: new Traffic(this.traffic),
      partitions: [],
      pending: Promise.resolve(),
      problem: undefined,
    };
    this.#topics.set(topicId, topic);
    const before = topic.problem;
    const earlier = [topic.pending, ...this.#removals.underWay];
    const { controller, runtime } = this.#options;
    const subject = controller.image.topicsById.get(topicId)?.name ?? topicId;
    const work = { operation: "creating logs", subject };
    topic.pending = Promise.all(earlier)
      .then(async () => {
        await this.#createMissing(topicId, topic);
        runtime.stalls?.resolved(work);
      })
      .catch((error: unknown) => {
        runtime.stalls?.retrying(work, error);
        topic.problem = logProblem(error);
        const { message } = topic.problem;
        if (message !== before?.message) {
          this.#logger.error({ topicId, error }, "a partition's log cannot be created");
        }
      });
  }

  async #createMissing(topicId: string, topic: HostedTopic): Promise<void> {
    const image = this.#options.controller.image.topicsById.get(topicId);
    if (image === undefined) {
      return;
    }
    topic.problem = undefined;
    const config = this.config(image.name);
    const wanted = image.partitions.filter(
      ({ partition, replicas }) =>
        topic.partitions[partition] === undefined &&
        replicas.includes(this.#options.controller.nodeId),
    );
    await inParallel(wanted, (partition) => this.#host(image, partition, config));
    this.#confirmed.confirm();
  }

  async #host(topic: TopicImage, image: PartitionImage, config: LogConfig): Promise<void> {
    const { logs, runtime, controller } = this.#options;
    const { topicId, name } = topic;
    const log = await this.#openLog({ topic: name, topicId, partition: image.partition }, config);
    const current = controller.image.topicsById.get(topicId)?.partitions[image.partition];
    const hosted = this.#topics.get(topicId);
    if (current?.replicas.includes(controller.nodeId) !== true || hosted === undefined) {
      // Deleted meanwhile, or moved.
      await logs.deleteLog(log);
      return;
    }
    log.updateConfig(this.config(name));
    const { replication } = this.#options;
    const { traffic } = hosted;
    const partition = new Partition(log, current, {
      services: this.#appendServices,
      replication,
      traffic,
      tiering: this.tiering,
      changes: runtime.diagnostics.channel("millrace:partition"),
      onSuspension: (changed) => this.#followLeadership(changed),
    });
    hosted.partitions[image.partition] = partition;
    this.#followLeadership(partition);
  }

  async #openLog(
    id: { topic: string; topicId: string; partition: number },
    config: LogConfig,
  ): Promise<Log> {
    const { logs } = this.#options;
    const existing = logs.getLog(id.topic, id.partition);
    return existing?.topicId === id.topicId ? existing : await logs.createLog(id, config);
  }

  #remove(topicId: string): void {
    this.undelivered.delete(topicId);
    const topic = this.#topics.get(topicId);
    if (topic === undefined) {
      return;
    }
    this.#topics.delete(topicId);
    for (const partition of topic.partitions.filter((each) => each !== undefined)) {
      partition.remove();
      this.#changed.add(partition);
    }
    const logs = topic.pending.then(() =>
      topic.partitions.flatMap((partition) => (partition === undefined ? [] : [partition.log])),
    );
    this.#removals.remove(topicId, logs);
  }
}
