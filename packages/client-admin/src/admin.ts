// The public admin client. Every method repeats what may be repeated until `timeoutMs`; one about
// several things returns a result for each.

import { type OptionHints, readArgument, readOptionsAndClient } from "@millrace/client-core";
import { apisWithAdmin, MillraceError } from "@millrace/protocol";
import { type AdminConstructorOptions, adminOptions } from "./admin-options.js";
import * as takes from "./arguments.js";
import { type AdminContext, askAny, type CallOptions } from "./calls/call.js";
import { type CallConfig, type CallTable, readCallOptions, warnIn } from "./calls/call-options.js";
import { type ItemResult, requireValue, resultOf } from "./calls/item-outcomes.js";
import * as balance from "./cluster/balance.js";
import type { ClusterDescription } from "./cluster/cluster.js";
import { Quorum } from "./cluster/quorum.js";
import { describeStats, type NodeStats, type NodeStatsOptions } from "./cluster/stats.js";
import { checkBrokers, type StopSafety } from "./cluster/stop-safety.js";
import { TransactionAdmin } from "./cluster/transactions.js";
import type { ClusterPort } from "./cluster-port.js";
import { BackupAdmin } from "./features/backups.js";
import { MirrorAdmin } from "./features/mirrors.js";
import { QueueAdmin } from "./features/queues.js";
import {
  type RestoredTopic,
  type RestoreTopicOptions,
  restoreOptions,
  restoreTopic,
} from "./features/restore-topic.js";
import { ScheduledAdmin } from "./features/scheduled.js";
import { ScheduleAdmin } from "./features/schedules.js";
import * as progress from "./groups/group-progress.js";
import * as groups from "./groups/groups.js";
import { describeQueue, type QueuePartition } from "./groups/queues.js";
import { AclAdmin } from "./security/acls.js";
import { QuotaAdmin } from "./security/quotas.js";
import { TokenAdmin } from "./security/tokens.js";
import { UserAdmin } from "./security/users.js";
import * as configs from "./topics/configs.js";
import { type FoundRecord, findRecord } from "./topics/find-record.js";
import * as partitionOffsets from "./topics/partition-offsets.js";
import * as replicas from "./topics/replicas.js";
import { describeTopics } from "./topics/topic-descriptions.js";
import * as topicCalls from "./topics/topics.js";

/**
 * Manages a cluster's topics, groups, brokers and security. Each call retries until its timeout.
 */
export class Admin implements AsyncDisposable {
  /** @internal Makes a bundler keep the APIs that this class sends. */
  static readonly apis: object = apisWithAdmin;
  readonly users = new UserAdmin(() => this.#open);
  readonly tokens = new TokenAdmin(() => this.#open);
  readonly acls = new AclAdmin(() => this.#open);
  readonly mirrors = new MirrorAdmin(() => this.#open);
  readonly backups = new BackupAdmin(() => this.#open);
  readonly queues = new QueueAdmin(() => this.#open);
  readonly quotas = new QuotaAdmin(() => this.#open);
  readonly transactions = new TransactionAdmin(() => this.#open);
  readonly scheduled = new ScheduledAdmin(() => this.#open);
  /** Records that repeat by a cron expression or at an interval. */
  readonly schedules = new ScheduleAdmin(() => this.#open);
  readonly #context: AdminContext;
  readonly #ownsClient: boolean;
  #closed: Promise<void> | undefined;

  /** @throws MillraceError `INVALID_ARGUMENT`, `INVALID_CONFIG_VALUE` */
  constructor(options: AdminConstructorOptions) {
    const { client, config, ownsClient } = readOptionsAndClient<ClusterPort, typeof adminOptions>(
      options,
      adminOptions,
    );
    this.#ownsClient = ownsClient;
    this.#context = {
      client,
      timeoutMs: config.timeoutMs,
      isIdleTimeout: options.timeoutMs === undefined,
    };
  }

  /**
   * Creates a topic.
   * @throws MillraceError `TOPIC_ALREADY_EXISTS` (not with `ifNotExists`), `INVALID_CONFIG`, ...
   */
  async createTopic(
    name: string,
    options: topicCalls.TopicSettings & topicCalls.CreateTopicsOptions = {},
  ): Promise<topicCalls.CreatedTopic> {
    // A `NewTopic` serves as the options, too.
    const table = { ...takes.createTopicOptions, name: () => undefined };
    const given = this.#read(options, table, takes.topicHints);
    const { config, partitions, replicationFactor } = given;
    const checked = readArgument(name, "name", takes.topicName);
    const topic: topicCalls.NewTopic = { name: checked, partitions, replicationFactor, config };
    const outcomes = await topicCalls.createTopics(this.#open, [topic], given);
    return requireValue(outcomes.get(topic));
  }

  /** Creates several topics. Returns one result per topic, in order. */
  async createTopics(
    topics: readonly topicCalls.NewTopic[],
    options: topicCalls.CreateTopicsOptions = {},
  ): Promise<readonly ItemResult<topicCalls.CreatedTopic>[]> {
    const given = this.#read(options, takes.createTopicsOptions);
    const checked = readArgument(topics, "topics", takes.newTopics, warnIn(this.#context));
    const outcomes = await topicCalls.createTopics(this.#open, checked, given);
    return checked.map((topic) => resultOf(topic.name, outcomes.get(topic)));
  }

  /**
   * Deletes a topic with all its records.
   * @throws MillraceError `UNKNOWN_TOPIC_OR_PARTITION`, ...
   */
  async deleteTopic(name: string, options: CallOptions = {}): Promise<topicCalls.DeletedTopic> {
    const topic = readArgument(name, "name", takes.topicName);
    const given = this.#read(options, takes.callOptions);
    return requireValue((await topicCalls.deleteTopics(this.#open, [topic], given)).get(topic));
  }

  /**
   * Brings a topic back from the newest backup that has it, with its settings, its offsets and its
   * groups' positions. It resolves when clients see the topic. The restore goes on in the cluster if
   * the call ends earlier: the same call waits for it again, and `deleteTopic` cancels it.
   * @throws MillraceError `TOPIC_ALREADY_EXISTS`, `RESOURCE_NOT_FOUND` without a backup,
   *   `CORRUPT_MESSAGE` for a damaged one, `INVALID_CONFIG` if backups are off
   */
  async restoreTopic(name: string, options: RestoreTopicOptions = {}): Promise<RestoredTopic> {
    const topic = readArgument(name, "name", takes.topicName);
    const given = this.#read(options, restoreOptions);
    return await restoreTopic(this.#open, topic, given);
  }

  /** Deletes several topics. Returns one result per name, in order. */
  async deleteTopics(
    names: readonly string[],
    options: CallOptions = {},
  ): Promise<readonly ItemResult<topicCalls.DeletedTopic>[]> {
    const topics = readArgument(names, "names", takes.topicNames);
    const given = this.#read(options, takes.callOptions);
    const outcomes = await topicCalls.deleteTopics(this.#open, topics, given);
    return topics.map((name) => resultOf(name, outcomes.get(name)));
  }

  /** Lists the topics, sorted by name. Internal topics are included on request. */
  async listTopics(
    options: CallOptions & { readonly includeInternal?: boolean | undefined } = {},
  ): Promise<readonly topicCalls.TopicListing[]> {
    return topicCalls.listTopics(this.#open, this.#read(options, takes.listTopicsOptions));
  }

  /**
   * Returns a topic's partitions, leaders and replicas.
   * @throws MillraceError `UNKNOWN_TOPIC_OR_PARTITION`, ...
   */
  async describeTopic(
    name: string,
    options: CallOptions = {},
  ): Promise<topicCalls.TopicDescription> {
    const topic = readArgument(name, "name", takes.topicName);
    const given = this.#read(options, takes.callOptions);
    return requireValue((await describeTopics(this.#open, [topic], given)).get(topic));
  }

  /** Describes the named topics, or all. Returns one result per topic, in order. */
  async describeTopics(
    names?: readonly string[],
    options: CallOptions = {},
  ): Promise<readonly ItemResult<topicCalls.TopicDescription>[]> {
    const topics = names && readArgument(names, "names", takes.topicNames);
    const given = this.#read(options, takes.callOptions);
    const outcomes = await describeTopics(this.#open, topics ?? null, given);
    return (topics ?? [...outcomes.keys()]).map((name) => resultOf(name, outcomes.get(name)));
  }

  /**
   * Adds partitions until there are `totalCount` in all. Keyed records may go elsewhere from then
   * on, and so overtake their key's earlier ones. `allowReordering` accepts that.
   * @throws MillraceError `INVALID_PARTITIONS` when there are as many or more; `POLICY_VIOLATION`
   *   if the topic is compacted and has records, or if a group reads it, and records with keys are unread or arrived in the last minute; ...
   */
  async createPartitions(
    name: string,
    totalCount: number,
    options: CallOptions & {
      readonly validateOnly?: boolean | undefined;
      readonly allowReordering?: boolean | undefined;
    } = {},
  ): Promise<void> {
    const given = this.#read(options, takes.createPartitionsOptions);
    const request = {
      name: readArgument(name, "name", takes.topicName),
      totalCount: readArgument(totalCount, "totalCount", takes.totalCount),
      keepsOrder: given.allowReordering !== true,
      validateOnly: given.validateOnly ?? false,
    };
    requireValue((await topicCalls.createPartitions(this.#open, request, given)).get(name));
  }

  /**
   * Returns the settings of a topic, a broker or the cluster: all, or those in `keys`.
   * @throws MillraceError `UNKNOWN_TOPIC_OR_PARTITION`, ...
   */
  async describeConfig(
    resource: configs.ConfigResource,
    options: CallOptions & { readonly keys?: readonly string[] | undefined } = {},
  ): Promise<configs.ConfigDescription> {
    const one = readArgument(resource, "resource", takes.configResource);
    const given = this.#read(options, takes.describeConfigOptions);
    const request = { resources: [one], keys: given.keys };
    return requireValue((await configs.describeConfigs(this.#open, request, given)).get(one));
  }

  /** Returns the settings of several resources, one result each, in order. */
  async describeConfigs(
    resources: readonly configs.ConfigResource[],
    options: CallOptions & { readonly keys?: readonly string[] | undefined } = {},
  ): Promise<readonly ItemResult<configs.ConfigDescription>[]> {
    const all = readArgument(resources, "resources", takes.configResources);
    const given = this.#read(options, takes.describeConfigOptions);
    const request = { resources: all, keys: given.keys };
    const outcomes = await configs.describeConfigs(this.#open, request, given);
    return all.map((resource) => resultOf(configs.nameOf(resource), outcomes.get(resource)));
  }

  /**
   * Changes the named settings of a topic, a broker or the cluster, and keeps the others.
   * @throws MillraceError `INVALID_CONFIG`, ...
   */
  async alterConfig(
    resource: configs.ConfigResource,
    change: configs.ConfigChange,
    options: CallOptions & { readonly validateOnly?: boolean | undefined } = {},
  ): Promise<void> {
    const one = {
      resource: readArgument(resource, "resource", takes.configResource),
      change: readArgument(change, "change", takes.configChange, warnIn(this.#context)),
    };
    const given = this.#read(options, takes.validateOptions);
    const request = { changes: [one], validateOnly: given.validateOnly ?? false };
    requireValue((await configs.alterConfigs(this.#open, request, given)).get(one.resource));
  }

  /** Changes several resources, each atomically. Returns one result per resource, in order. */
  async alterConfigs(
    changes: readonly configs.ResourceChange[],
    options: CallOptions & { readonly validateOnly?: boolean | undefined } = {},
  ): Promise<readonly ItemResult<{ readonly name: string }>[]> {
    const all = readArgument(changes, "changes", takes.resourceChanges, warnIn(this.#context));
    const given = this.#read(options, takes.validateOptions);
    const request = { changes: all, validateOnly: given.validateOnly ?? false };
    const outcomes = await configs.alterConfigs(this.#open, request, given);
    return all.map(({ resource }) => resultOf(configs.nameOf(resource), outcomes.get(resource)));
  }

  /**
   * Returns the earliest or latest offset, or the offset at a time, for all partitions or for
   * `partitions`. With `isolation: "uncommitted"` it also looks behind open transactions.
   * @throws MillraceError the first partition's error.
   */
  async listOffsets(
    topic: string,
    at: partitionOffsets.OffsetSpec,
    options: CallOptions & {
      readonly partitions?: readonly number[] | undefined;
      readonly isolation?: "committed" | "uncommitted" | undefined;
    } = {},
  ): Promise<readonly partitionOffsets.PartitionOffset[]> {
    const given = this.#read(options, takes.listOffsetsOptions);
    const request = {
      topic: readArgument(topic, "topic", takes.topicName),
      at: readArgument(at, "at", takes.offsetSpec, warnIn(this.#context)),
      partitions: given.partitions,
      isUncommitted: given.isolation === "uncommitted",
    };
    return partitionOffsets.listOffsets(this.#open, request, given);
  }

  /**
   * Returns the place of the committed record with this id; undefined if the topic's
   * `deduplication.window.ms` has none. A delayed record is found after its delivery.
   * @throws MillraceError `UNKNOWN_TOPIC_OR_PARTITION`, ...
   */
  async findRecord(
    record: { readonly topic: string; readonly recordId: string },
    options: CallOptions = {},
  ): Promise<FoundRecord | undefined> {
    const wanted = readArgument(record, "record", takes.recordById);
    const given = this.#read(options, takes.callOptions);
    return await findRecord(this.#open, wanted, given);
  }

  /**
   * Permanently deletes the records before the given offsets.
   * @throws MillraceError `OFFSET_OUT_OF_RANGE`, ...
   */
  async deleteRecords(
    topic: string,
    deletions: readonly partitionOffsets.RecordDeletion[],
    options: CallOptions = {},
  ): Promise<readonly partitionOffsets.DeletedRecords[]> {
    const request = {
      topic: readArgument(topic, "topic", takes.topicName),
      deletions: readArgument(deletions, "deletions", takes.recordDeletions),
    };
    return partitionOffsets.deleteRecords(
      this.#open,
      request,
      this.#read(options, takes.callOptions),
    );
  }

  /** Lists all consumer groups, sorted by name. */
  async listGroups(options: CallOptions = {}): Promise<readonly groups.GroupListing[]> {
    return groups.listGroups(this.#open, this.#read(options, takes.callOptions));
  }

  /**
   * Returns a group's state, members and assignment.
   * @throws MillraceError `GROUP_ID_NOT_FOUND`, ...
   */
  async describeGroup(
    groupId: string,
    options: CallOptions = {},
  ): Promise<groups.GroupDescription> {
    const id = readArgument(groupId, "groupId", takes.groupId);
    return groups.describeGroup(this.#open, id, this.#read(options, takes.callOptions));
  }

  /**
   * Returns the waiting, running and delayed records of a queue, by partition.
   * @throws MillraceError `GROUP_ID_NOT_FOUND`, also for an ordinary group; ...
   */
  async describeQueue(
    groupId: string,
    options: CallOptions = {},
  ): Promise<readonly QueuePartition[]> {
    const id = readArgument(groupId, "groupId", takes.groupId);
    return describeQueue(this.#open, id, this.#read(options, takes.callOptions));
  }

  /**
   * Deletes a group and its committed offsets.
   * @throws MillraceError `NON_EMPTY_GROUP` while it has members, `POLICY_VIOLATION` for a queue whose topic exists, ...
   */
  async deleteGroup(groupId: string, options: groups.DeleteGroupOptions = {}): Promise<void> {
    const id = readArgument(groupId, "groupId", takes.groupId);
    await groups.deleteGroup(this.#open, id, this.#read(options, takes.deleteGroupOptions));
  }

  /**
   * Deletes a group's offsets in one topic, so that retention no longer waits for the group there.
   * @throws MillraceError `NON_EMPTY_GROUP` while a member reads the topic; `GROUP_ID_NOT_FOUND`, ...
   */
  async deleteGroupOffsets(
    groupId: string,
    topic: string,
    options: CallOptions = {},
  ): Promise<void> {
    const request = {
      groupId: readArgument(groupId, "groupId", takes.groupId),
      topic: readArgument(topic, "topic", takes.topicName),
    };
    await groups.deleteGroupOffsets(this.#open, request, this.#read(options, takes.callOptions));
  }

  /** Returns a group's committed offsets, sorted by topic and partition. */
  async listGroupOffsets(
    groupId: string,
    options: CallOptions = {},
  ): Promise<readonly groups.GroupOffset[]> {
    const id = readArgument(groupId, "groupId", takes.groupId);
    return groups.listGroupOffsets(this.#open, id, this.#read(options, takes.callOptions));
  }

  /**
   * Returns a group's lag in each partition that it reads or has read.
   * @throws MillraceError `GROUP_ID_NOT_FOUND`, ...
   */
  async groupLag(
    groupId: string,
    options: progress.GroupLagOptions = {},
  ): Promise<readonly progress.GroupLag[]> {
    const id = readArgument(groupId, "groupId", takes.groupId);
    return progress.groupLag(this.#open, id, this.#read(options, takes.groupLagOptions));
  }

  /**
   * Plans an offset reset for `alterGroupOffsets`. Returns the old and new offsets, clamped to the
   * log, and changes nothing.
   */
  async planGroupMove(
    groupId: string,
    to: progress.GroupTarget,
    options: progress.GroupMoveOptions = {},
  ): Promise<readonly progress.GroupMove[]> {
    const request = {
      groupId: readArgument(groupId, "groupId", takes.groupId),
      to: readArgument(to, "to", takes.groupTarget, warnIn(this.#context)),
    };
    return progress.planGroupMove(this.#open, request, this.#read(options, takes.groupMoveOptions));
  }

  /**
   * Sets the committed offsets of a group without members.
   * @throws MillraceError `NON_EMPTY_GROUP`, ...
   */
  async alterGroupOffsets(
    groupId: string,
    offsets: readonly groups.GroupOffsetChange[],
    options: CallOptions = {},
  ): Promise<void> {
    const request = {
      groupId: readArgument(groupId, "groupId", takes.groupId),
      offsets: readArgument(offsets, "offsets", takes.groupOffsets),
    };
    await groups.alterGroupOffsets(this.#open, request, this.#read(options, takes.callOptions));
  }

  /**
   * Removes members from a group. Live members rejoin.
   * @throws MillraceError `UNKNOWN_MEMBER_ID`, ...
   */
  async removeGroupMembers(
    groupId: string,
    members: readonly groups.GroupMemberName[],
    options: CallOptions = {},
  ): Promise<void> {
    const request = {
      groupId: readArgument(groupId, "groupId", takes.groupId),
      members: readArgument(members, "members", takes.groupMembers),
    };
    await groups.removeGroupMembers(this.#open, request, this.#read(options, takes.callOptions));
  }

  /** Returns the cluster's id, its brokers and its controller. */
  async describeCluster(options: CallOptions = {}): Promise<ClusterDescription> {
    return askAny(this.#open, "describeCluster", {}, this.#read(options, takes.callOptions));
  }

  /**
   * Starts changing a topic's replication factor; `describeTopic` shows the progress in
   * `addingReplicas`. `min.insync.replicas` follows, unless the topic sets its own.
   * @throws MillraceError `INVALID_REPLICATION_FACTOR` when there are fewer brokers, ...
   */
  async alterReplicationFactor(
    name: string,
    factor: number,
    options: CallOptions = {},
  ): Promise<void> {
    const request = {
      topic: readArgument(name, "name", takes.topicName),
      replicationFactor: readArgument(factor, "replicationFactor", takes.replicationFactor),
    };
    const given = this.#read(options, takes.callOptions);
    await replicas.alterReplicationFactor(this.#open, request, given);
  }

  /**
   * Starts moving replicas to the named brokers, and pins them there. Returns one result per
   * partition, in order.
   */
  async alterPartitionReassignments(
    topic: string,
    partitions: readonly replicas.PartitionReassignment[],
    options: CallOptions = {},
  ): Promise<readonly ItemResult<replicas.PartitionName>[]> {
    const request = {
      topic: readArgument(topic, "topic", takes.topicName),
      partitions: readArgument(partitions, "partitions", takes.reassignments),
    };
    const given = this.#read(options, takes.callOptions);
    return replicas.alterPartitionReassignments(this.#open, request, given);
  }

  /**
   * Elects leaders. `"preferred"` elects each partition's first replica, if it is in sync.
   * `"unclean"` elects any live replica for a leaderless partition, and **loses the records that it
   * lacks**. Returns one result per partition that needed an election or was named.
   */
  async electLeaders(
    electionType: "preferred" | "unclean",
    options: replicas.ElectLeadersOptions = {},
  ): Promise<readonly ItemResult<replicas.ElectedLeader>[]> {
    const type = readArgument(electionType, "electionType", takes.electionType);
    return replicas.electLeaders(this.#open, type, this.#read(options, takes.electLeadersOptions));
  }

  /** Returns each broker's load, the running moves and the balancer's plan. */
  async describeBalance(options: CallOptions = {}): Promise<balance.BalanceDescription> {
    const given = this.#read(options, takes.callOptions);
    return balance.describeBalance(this.#open, given);
  }

  /**
   * Starts evening out the cluster, also if the balancer is off, and returns the plan.
   * @throws MillraceError `POLICY_VIOLATION`, ...
   */
  async rebalance(options: balance.RebalanceOptions = {}): Promise<balance.BalanceDescription> {
    const given = this.#read(options, takes.rebalanceOptions);
    return balance.rebalance(this.#open, given);
  }

  /** Unpins a topic and starts evening it out over the brokers. Returns the moving partitions. */
  async spreadTopic(topic: string, options: CallOptions = {}): Promise<readonly number[]> {
    const name = readArgument(topic, "topic", takes.topicName);
    const given = this.#read(options, takes.callOptions);
    return balance.spreadTopic(this.#open, name, given);
  }

  /** Lets the balancer move partitions that were placed by hand. Returns those that were pinned. */
  async unpinPartitions(
    topic: string,
    options: balance.UnpinOptions = {},
  ): Promise<readonly number[]> {
    const name = readArgument(topic, "topic", takes.topicName);
    const given = this.#read(options, takes.unpinOptions);
    return balance.unpinPartitions(this.#open, name, given);
  }

  /**
   * Starts moving all replicas off a broker, and assigns it no new ones; `isDraining: false`
   * cancels that. Returns the number of moving partitions.
   * @throws MillraceError `INVALID_REPLICATION_FACTOR` when the others are too few, ...
   */
  async drainBroker(
    nodeId: number,
    options: CallOptions & { readonly isDraining?: boolean | undefined } = {},
  ): Promise<number> {
    const node = readArgument(nodeId, "nodeId", takes.nodeId);
    const { isDraining = true, ...given } = this.#read(options, takes.drainOptions);
    return replicas.drainBroker(this.#open, { nodeId: node, isDraining }, given);
  }

  /**
   * Returns whether these brokers can stop together while all partitions, groups and the controller
   * keep working. The answer reserves nothing, so stop brokers from one place.
   * @throws MillraceError `BROKER_ID_NOT_REGISTERED`
   */
  async safeToStop(nodeIds: readonly number[], options: CallOptions = {}): Promise<StopSafety> {
    const nodes = readArgument(nodeIds, "nodeIds", takes.nodeIds);
    const given = this.#read(options, takes.callOptions);
    return checkBrokers(this.#open, { nodeIds: nodes, goal: "stop" }, given);
  }

  /**
   * Returns whether the cluster needs neither the replicas nor the votes of these brokers.
   * @throws MillraceError `BROKER_ID_NOT_REGISTERED`
   */
  async safeToRemove(nodeIds: readonly number[], options: CallOptions = {}): Promise<StopSafety> {
    const nodes = readArgument(nodeIds, "nodeIds", takes.nodeIds);
    const given = this.#read(options, takes.callOptions);
    return checkBrokers(this.#open, { nodeIds: nodes, goal: "remove" }, given);
  }

  /**
   * Removes a stopped broker that has no replicas.
   * @throws MillraceError `POLICY_VIOLATION` when it has, ...
   */
  async unregisterBroker(nodeId: number, options: CallOptions = {}): Promise<void> {
    const node = readArgument(nodeId, "nodeId", takes.nodeId);
    await replicas.unregisterBroker(this.#open, node, this.#read(options, takes.callOptions));
  }

  /**
   * Manages the metadata quorum.
   * @throws MillraceError `CLOSED`
   */
  get quorum(): Quorum {
    return new Quorum(this.#open);
  }

  /** Returns one node's current and past traffic, and on request its clients, groups and topics. */
  async describeStats(options: NodeStatsOptions = {}): Promise<NodeStats> {
    return describeStats(this.#open, this.#read(options, takes.nodeStatsOptions));
  }

  /** Closes the admin client, and the cluster client if it owns one. Idempotent. */
  close(): Promise<void> {
    this.#closed ??= this.#ownsClient ? this.#context.client.close() : Promise.resolve();
    return this.#closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #read<Table extends CallTable>(
    options: object,
    table: Table,
    hints?: OptionHints,
  ): CallConfig<Table> {
    return readCallOptions(this.#context, options, table, hints);
  }

  get #open(): AdminContext {
    if (this.#closed !== undefined) {
      throw new MillraceError("CLOSED", "the admin client is closed");
    }
    return this.#context;
  }
}
