// The consumer groups of this node: one coordinator for each partition of `__consumer_offsets` that it leads. The state
// machine is @millrace/groups; here it gets its log, its topics, and the requests of its groups.

import {
  type ClusterMetadata,
  CONSUMER_OFFSETS_TOPIC,
  type MetadataRecord,
  type TopicImage,
} from "@millrace/controller";
import { Shard } from "@millrace/coordinator";
import { GroupCoordinator, groupPartition } from "@millrace/groups";
import { isMillraceError, MillraceError, type ProducerId, type TopicId } from "@millrace/protocol";
import type { Logger, ServerRuntime } from "@millrace/runtime";
import type { Work } from "@millrace/runtime/internal";
import { TransactionCoordinator } from "@millrace/transactions";
import type { BrokerConfig } from "../broker-config.js";
import type { NodeRequests } from "../nodes/node-requests.js";
import { createInternalTopic, takenByUser } from "../partitions/internal-topic.js";
import type { Partition } from "../partitions/partition.js";
import type { PartitionSet } from "../partitions/partition-set.js";
import { PartitionLog } from "./partition-log.js";
import { TopicsView } from "./topics-view.js";
import { Transactions } from "./transactions.js";

/** How many there are can never change: it says where a group is. */
const PARTITION_COUNT = 16;
/** Every member's heartbeat waits here for news. */
const WAITING_MAX = 100_000;

export interface GroupCoordinatorsOptions {
  readonly runtime: ServerRuntime;
  readonly controller: ClusterMetadata;
  readonly partitions: PartitionSet;
  readonly config: BrokerConfig;
  readonly nodes: NodeRequests;
}

interface Led {
  readonly log: PartitionLog;
  readonly groups: GroupCoordinator;
  readonly transactions: TransactionCoordinator;
  readonly shard: Shard;
  /** Resolves when the groups are served, or cannot be. */
  readonly loaded: Promise<void>;
}

/** One commit may hold the progress of many partitions. */
const MESSAGE_BYTES_MAX = 1_048_588;

const loadingOf = ({ topic, partition }: Partition): Work => ({
  operation: "loading groups and transactions",
  subject: `${topic}-${partition}`,
});

export class GroupCoordinators {
  /** They live on the same logs, so that a transaction and the positions that it commits can be one batch. */
  readonly transactions: Transactions;
  readonly #options: GroupCoordinatorsOptions;
  readonly #logger: Logger;
  readonly #topics: TopicsView;
  /** By the log's partition. */
  readonly #led = new Map<Partition, Led>();
  readonly #unsubscribe: () => void;
  #creation: Promise<void> | undefined;
  /** The id of a user's topic that has the name of ours, and holds the user's records. */
  #takenTopicId: TopicId | undefined;

  private constructor(options: GroupCoordinatorsOptions) {
    const { controller, runtime } = options;
    this.#options = options;
    this.#logger = runtime.logger.child({ component: "groups" });
    this.#topics = new TopicsView(controller);
    this.transactions = new Transactions({ ...options, coordinators: this });
    this.#unsubscribe = controller.subscribe((records) => {
      const change = this.#topics.follow(records);
      if (change !== undefined) {
        this.#tell((groups) => groups.topicsChanged(change.changed));
        this.#tell((groups) => groups.topicsRemoved(change.removed));
      }
      this.#followLeaders(records);
    });
  }

  /** Loads the groups that this node coordinates, in the background. */
  static start(options: GroupCoordinatorsOptions): GroupCoordinators {
    const coordinators = new GroupCoordinators(options);
    coordinators.#leadAll();
    return coordinators;
  }

  /** All groups that this node coordinates. */
  all(): readonly GroupCoordinator[] {
    this.#leadAll();
    return [...this.#led.values()].map(({ groups }) => groups);
  }

  /** As `all`, for transactions. */
  allTransactions(): readonly TransactionCoordinator[] {
    this.#leadAll();
    return [...this.#led.values()].map(({ transactions }) => transactions);
  }

  /** @throws MillraceError `NOT_COORDINATOR`, `COORDINATOR_NOT_AVAILABLE` */
  of(groupId: string): GroupCoordinator {
    return this.#ledFor((count) => groupPartition(groupId, count)).groups;
  }

  /** As `of`, by the partition of `__consumer_offsets`. */
  groupsIn(partition: number): GroupCoordinator {
    return this.#ledFor(() => partition).groups;
  }

  /** As `groupsIn`, for transactions. */
  transactionsIn(partition: number): TransactionCoordinator {
    return this.#ledFor(() => partition).transactions;
  }

  /** As `of`, for the transactions of a producer, with the groups whose positions they can commit. */
  transactionsOf(producerId: ProducerId): Pick<Led, "groups" | "transactions"> {
    return this.#ledFor((count) => producerId % count);
  }

  /** The partition of `__consumer_offsets` that has the group. */
  partitionOf(groupId: string): number {
    return groupPartition(groupId, PARTITION_COUNT);
  }

  /** Whether the producer's transactions can commit the group's positions: one node coordinates both, in one log. */
  fits(producerId: ProducerId, groupId: string): boolean {
    return producerId % PARTITION_COUNT === this.partitionOf(groupId);
  }

  /**
   * As `of`, but a node that became the coordinator a moment ago makes and reads its log first: not every client tries again.
   * @throws MillraceError as `of`
   */
  async whenLoaded(groupId: string): Promise<GroupCoordinator> {
    const { partitions } = this.#options;
    const topic = this.#topic();
    if (topic !== undefined) {
      const number = groupPartition(groupId, topic.partitions.length);
      const lookup = partitions.find(topic.topicId, number);
      if (!lookup.ok && lookup.error === "LEADER_NOT_AVAILABLE") {
        await partitions.whenReady(topic.topicId);
      }
    }
    const { groups, loaded } = this.#ledFor((count) => groupPartition(groupId, count));
    await loaded;
    return groups;
  }

  /**
   * The node that coordinates the group; if it is this one, its groups are loaded. The first call creates
   * `__consumer_offsets`.
   * @throws MillraceError `COORDINATOR_NOT_AVAILABLE`, or why the topic cannot be created
   */
  locate(groupId: string): Promise<number> {
    return this.#locate((count) => groupPartition(groupId, count));
  }

  /** As `locate`, for the transactions of a producer. */
  locateTransactions(producerId: ProducerId): Promise<number> {
    return this.#locate((count) => producerId % count);
  }

  async #locate(choose: (count: number) => number): Promise<number> {
    if (this.#topic() === undefined) {
      this.#creation ??= this.#create().finally(() => {
        this.#creation = undefined;
      });
      await this.#creation;
    }
    const topic = this.#topic();
    const leader = topic?.partitions[choose(topic.partitions.length)]?.leader;
    if (leader === undefined || leader < 0) {
      throw new MillraceError("COORDINATOR_NOT_AVAILABLE");
    }
    if (leader === this.#options.controller.nodeId) {
      await this.#ledFor(choose).loaded;
    }
    this.#assertOurs();
    return leader;
  }

  /** Answers what waits. */
  async close(): Promise<void> {
    this.#unsubscribe();
    const led = [...this.#led.values()];
    for (const { groups, transactions } of led) {
      groups.stop();
      transactions.stop();
    }
    await Promise.all(led.map(({ shard }) => shard.close()));
  }

  #ledFor(choose: (count: number) => number): Led {
    const topic = this.#topic();
    if (topic === undefined) {
      throw new MillraceError("NOT_COORDINATOR", "no group exists yet; ask findCoordinator");
    }
    this.#assertOurs();
    const number = choose(topic.partitions.length);
    const lookup = this.#options.partitions.find(topic.topicId, number);
    if (!lookup.ok) {
      throw lookup.error === "NOT_LEADER_OR_FOLLOWER"
        ? new MillraceError("NOT_COORDINATOR")
        : new MillraceError(
            "COORDINATOR_NOT_AVAILABLE",
            `${topic.name}-${number} cannot be used at the moment: ${lookup.error}`,
          );
    }
    return this.#lead(lookup.partition);
  }

  #assertOurs(): void {
    if (this.#takenTopicId !== undefined && this.#takenTopicId === this.#topic()?.topicId) {
      throw takenByUser(CONSUMER_OFFSETS_TOPIC);
    }
  }

  #topic(): TopicImage | undefined {
    return this.#options.controller.image.topicsByName.get(CONSUMER_OFFSETS_TOPIC);
  }

  async #create(): Promise<void> {
    const topic = {
      name: CONSUMER_OFFSETS_TOPIC,
      partitions: PARTITION_COUNT,
      config: {
        "cleanup.policy": "compact",
        "max.message.bytes": String(MESSAGE_BYTES_MAX),
        "segment.bytes": String(100 * 1024 * 1024),
      },
    };
    await createInternalTopic(topic, this.#options);
    this.#leadAll();
  }

  /** Groups move with their partition: who leads it coordinates them. */
  #followLeaders(records: readonly MetadataRecord[]): void {
    const topicId = this.#topic()?.topicId;
    const hasMoved = records.some(
      ({ kind, body }) =>
        (kind === "partitionChange" && body.topicId === topicId) ||
        (kind === "removeTopic" && body.topicId === this.#takenTopicId),
    );
    if (hasMoved) {
      for (const [partition, led] of this.#led) {
        if (
          !partition.isLeading ||
          partition.topicId !== topicId ||
          partition.leaderEpoch !== led.log.epoch
        ) {
          this.#resign(partition, led);
        }
      }
      this.#leadAll();
    }
  }

  #resign(partition: Partition, { log, groups, transactions }: Led): void {
    this.#led.delete(partition);
    this.#options.runtime.stalls?.resolved(loadingOf(partition));
    groups.stop();
    transactions.stop();
    log.lose();
  }

  #leadAll(): void {
    const topic = this.#topic();
    for (const { partition } of topic?.partitions ?? []) {
      const lookup = this.#options.partitions.find(topic?.topicId ?? "", partition);
      if (lookup.ok) {
        this.#lead(lookup.partition);
      }
    }
  }

  #lead(partition: Partition): Led {
    const known = this.#led.get(partition);
    if (known !== undefined) {
      return known;
    }
    const { config, runtime } = this.#options;
    const log = new PartitionLog(partition);
    const shard = new Shard({
      runtime,
      log,
      maxBatchBytes: partition.log.config.maxMessageBytes,
      maxWaiting: WAITING_MAX,
    });
    const groups: GroupCoordinator = new GroupCoordinator({
      shard,
      config: config.groups,
      filledElsewhere: () => this.#stateBytes() - groups.stateBytes,
      isAlone: () => this.#options.controller.image.brokers.size === 1,
      topics: this.#topics,
      clock: runtime.clock,
      random: runtime.random,
      logger: this.#logger,
    });
    const transactions = new TransactionCoordinator({
      shard,
      config: config.transactions,
      clock: runtime.clock,
      logger: this.#logger,
      writeMarker: (place, marker) =>
        this.transactions.mark(place, { ...marker, coordinatorEpoch: log.epoch }),
    });
    const parts = { log, groups, shard, transactions };
    const led = { ...parts, loaded: this.#load(partition, parts) };
    this.#led.set(partition, led);
    return led;
  }

  /** Returns the memory that all groups take. */
  #stateBytes(): number {
    return [...this.#led.values()].reduce((sum, { groups }) => sum + groups.stateBytes, 0);
  }

  async #load(
    partition: Partition,
    { log, groups, shard, transactions }: Omit<Led, "loaded">,
  ): Promise<void> {
    try {
      await log.whenFlushed();
      await shard.load();
      void groups.run();
      void transactions.run();
      const isGone = (topicId: TopicId): boolean => this.#topics.get(topicId) === undefined;
      await groups.topicsRemoved([...groups.topicsWithOffsets()].filter(isGone));
    } catch (cause) {
      groups.stop();
      transactions.stop();
      const isOver = isMillraceError(cause) && cause.code === "NOT_COORDINATOR";
      if (!isOver && this.#led.get(partition)?.log === log) {
        const isTaken = this.#topic()?.isInternal === false;
        this.#takenTopicId = isTaken ? partition.topicId : undefined;
        const error = isTaken ? takenByUser(CONSUMER_OFFSETS_TOPIC) : cause;
        this.#options.runtime.stalls?.blocked(loadingOf(partition), error);
        this.#logger.error(
          { topic: CONSUMER_OFFSETS_TOPIC, partition: partition.partition, error },
          "the groups of this partition cannot be served",
        );
      }
    }
  }

  #tell(event: (groups: GroupCoordinator) => Promise<void>): void {
    for (const { groups } of this.#led.values()) {
      // Groups that are still loading look at the topics when they have loaded.
      event(groups).catch(() => undefined);
    }
  }
}
