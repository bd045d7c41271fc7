// Consumer groups and transactions on `__consumer_offsets`. They share its logs, so that the end of
// a transaction and the offsets that it commits can be one batch.

import { CONSUMER_OFFSETS_TOPIC } from "@millrace/controller";
import type { Shard } from "@millrace/coordinator";
import { CROWDED_SHARE, GroupCoordinator, groupPartition } from "@millrace/groups";
import type { LeaderEpoch, NodeId, ProducerId } from "@millrace/protocol";
import { TransactionCoordinator } from "@millrace/transactions";
import type { BrokerConfig } from "../config/broker-config.js";
import type { Capacity } from "../nodes/capacity.js";
import type { InternalTopicServices } from "../partitions/internal-topic.js";
import { expiresByAge, logStartsOf } from "./offset-retention.js";
import type { ShardHosts } from "./shard-hosts.js";
import { TopicsView } from "./topics-view.js";
import {
  OFFSETS_PARTITIONS,
  type OffsetsHost,
  type OffsetsMachines,
  sharesPartition,
  transactionCommands,
} from "./transaction-commands.js";
import { Transactions } from "./transactions.js";

export interface GroupCoordinatorsOptions extends InternalTopicServices {
  readonly config: BrokerConfig;
  readonly shards: ShardHosts;
  readonly capacity?: Capacity;
}

const WARNED_SHARE = 0.75 * CROWDED_SHARE;

export class GroupCoordinators {
  readonly transactions: Transactions;
  /** The transactions that this node has rolled back because they were overdue. */
  timedOutTransactions = 0;
  readonly #options: GroupCoordinatorsOptions;
  readonly #topics: TopicsView;
  readonly #host: OffsetsHost;
  readonly #unsubscribe: () => void;

  /** Loads the groups that this node coordinates, in the background. */
  constructor(options: GroupCoordinatorsOptions) {
    this.#options = options;
    this.#topics = new TopicsView(options.controller);
    this.#unsubscribe = options.controller.subscribe((records) => {
      const change = this.#topics.follow(records);
      if (change !== undefined) {
        this.#tell((groups) => groups.topicsChanged(change.changed));
        this.#tell((groups) => groups.topicsRemoved(change.removed));
      }
    });
    this.#host = options.shards.add({
      subject: "groups and transactions",
      topic: CONSUMER_OFFSETS_TOPIC,
      partitions: OFFSETS_PARTITIONS,
      machines: (shard, leaderEpoch) => this.#createMachines(shard, leaderEpoch),
      onLoaded: ({ groups }) =>
        groups.topicsRemoved(
          [...groups.topicsWithOffsets()].filter(
            (id) => !options.controller.image.topicsById.has(id),
          ),
        ),
      commands: transactionCommands,
    });
    this.transactions = new Transactions(this.#host, options);
  }

  /** Returns the group coordinators of all partitions that this node leads. */
  all(): readonly GroupCoordinator[] {
    return this.#host.all().map(({ groups }) => groups);
  }

  /** Like `all`, each with its partition of `__consumer_offsets`. */
  byShard(): [number, GroupCoordinator][] {
    return this.#host.byPartition().map(([partition, { groups }]) => [partition, groups]);
  }

  /** Like `all`, for transactions. */
  allTransactions(): readonly TransactionCoordinator[] {
    return this.#host.all().map(({ transactions }) => transactions);
  }

  /** @throws MillraceError `NOT_COORDINATOR`, `COORDINATOR_NOT_AVAILABLE` */
  of(groupId: string): GroupCoordinator {
    return this.#host.local((count) => groupPartition(groupId, count)).groups;
  }

  /** Like `of`, for the transactions in a partition of `__consumer_offsets`. */
  transactionsIn(partition: number): TransactionCoordinator {
    return this.#host.local(() => partition).transactions;
  }

  /** Returns the partition of `__consumer_offsets` that has the group. */
  partitionOf(groupId: string): number {
    return groupPartition(groupId, OFFSETS_PARTITIONS);
  }

  /** Returns whether the producer's transactions can commit the group's offsets. */
  fits(producerId: ProducerId, groupId: string): boolean {
    return sharesPartition(producerId, groupId);
  }

  /** Like `of`, but waits until a new coordinator has loaded: some clients do not retry. */
  async whenLoaded(groupId: string): Promise<GroupCoordinator> {
    return (await this.#host.whenLoaded((count) => groupPartition(groupId, count))).groups;
  }

  /** Returns the node that coordinates the group. See `ShardHost.locate`. */
  locate(groupId: string): Promise<NodeId> {
    return this.#host.locate((count) => groupPartition(groupId, count));
  }

  /** Warns in the log and in health before idle groups lose their offsets for lack of memory. */
  reportCrowding(): void {
    const { config, runtime } = this.#options;
    const work = { operation: "keeping the offsets of idle groups" };
    const share = this.#stateBytes() / config.groups.stateBytesMax;
    if (share < WARNED_SHARE || expiresByAge(this.#options)) {
      runtime.stalls?.resolved(work);
      return;
    }
    const cause = `groups fill ${Math.round(100 * share)} % of the coordinator's memory, and beyond ${100 * CROWDED_SHARE} % the offsets of the longest idle groups expire: delete the consumer groups that are no longer needed, remove unused queues with millrace queues delete, or set offsets.retention.minutes`;
    runtime.logger.warn({}, cause);
    runtime.stalls?.blocked(work, cause);
  }

  /** Stops following the topics. `ShardHosts.close` closes the shards. */
  close(): void {
    this.#unsubscribe();
  }

  #createMachines(shard: Shard, coordinatorEpoch: LeaderEpoch): OffsetsMachines {
    const { config, controller, runtime } = this.#options;
    const { clock, random } = runtime;
    const logger = runtime.logger.child({ component: "groups" });
    const groups: GroupCoordinator = new GroupCoordinator({
      shard,
      config: config.groups,
      filledElsewhere: () => this.#stateBytes() - groups.stateBytes,
      memoryProblem: () => this.#options.capacity?.memoryProblem("stored"),
      isAlone: () => controller.image.brokers.size === 1,
      findLogStarts: async (partitions) =>
        expiresByAge(this.#options) ? undefined : await logStartsOf(this.#options, partitions),
      onExpired: (groupIds) => controller.submit("noteExpiredGroups", { groupIds }),
      topics: this.#topics,
      clock,
      random,
      logger,
    });
    const transactions = new TransactionCoordinator({
      shard,
      config: config.transactions,
      clock,
      logger,
      onTimeout: () => {
        this.timedOutTransactions += 1;
      },
      writeMarker: (place, marker) =>
        this.transactions.mark(place, { ...marker, coordinatorEpoch }),
    });
    return { groups, transactions };
  }

  /** Returns the memory that all groups take. */
  #stateBytes(): number {
    return this.#host.opened().reduce((sum, { groups }) => sum + groups.stateBytes, 0);
  }

  #tell(event: (groups: GroupCoordinator) => Promise<void>): void {
    for (const { groups } of this.#host.opened()) {
      // Groups that are still loading look at the topics when they have loaded.
      event(groups).catch(() => undefined);
    }
  }
}
