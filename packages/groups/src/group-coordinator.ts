// The groups of one shard, as the broker uses them: requests of the protocol in, its responses out.

import type { Companion, Coordinator, Shard } from "@millrace/coordinator";
import {
  errorCode,
  isMillraceError,
  MillraceError,
  type RequestOf,
  type ResponseOf,
  type TopicId,
  type WireErrorName,
  wireErrors,
} from "@millrace/protocol";
import { type Clock, type Logger, type Random, randomUuid } from "@millrace/runtime";
import { AssignmentRunner } from "./assignment/assignment-runner.js";
import { shareAssignment } from "./assignment/share-assignment.js";
import { type GroupTopic, topicsRead } from "./assignment/topics.js";
import type {
  ClassicJoin,
  ClassicJoined,
  ClassicMemberName,
  ClassicSync,
  ClassicSynced,
} from "./classic-requests.js";
import type {
  AnswerOf,
  CommandKind,
  CommandOf,
  CommitRequest,
  GroupAnswer,
  GroupCommand,
  GroupDescription,
  GroupFacts,
  HeartbeatRequest,
  MemberName,
  MemberReport,
} from "./command.js";
import { createGroupMachine } from "./group-machine.js";
import type { GroupsConfig } from "./groups-config.js";
import { memberWithInstance } from "./members/membership.js";
import { STEP_RECORDS_MAX } from "./offsets/deletion.js";
import { ExpiryRunner, type FindLogStarts } from "./offsets/expiry-runner.js";
import { offsetsOf } from "./offsets/fetch.js";
import { kindOf } from "./offsets/position-epoch.js";
import { positionsOf, type TopicPositions } from "./offsets/positions.js";
import { descriptionOf, type GroupOverview, overview } from "./operations/describe.js";
import type { TopicPartitions } from "./partitions.js";
import type { ClientInfo, GroupState } from "./state/group-state.js";

/** The connection behind a request. */
export interface GroupConnection extends ClientInfo {
  /** Calls back once when the connection closes, at once if it has closed already. */
  whenClosed(callback: () => void): void;
}

/** The topics of the cluster's metadata, as this node sees them now. */
export interface GroupTopics {
  all(): readonly GroupTopic[];
  get(topicId: TopicId): GroupTopic | undefined;
}

export interface GroupCoordinatorOptions {
  /** Not loaded yet. */
  readonly shard: Shard;
  readonly config?: GroupsConfig;
  /** Returns the memory of the groups on this node's other shards; all share `stateBytesMax`. */
  readonly filledElsewhere?: () => number;
  /** @internal Returns why the node has no memory for more groups. */
  readonly memoryProblem?: () => string | undefined;
  /** See `GroupMachineOptions`. */
  readonly isAlone?: () => boolean;
  /** Lets idle groups keep offsets whose records still exist. Default: offsets expire by age. */
  readonly findLogStarts?: FindLogStarts;
  /** Gets the groups that have lost their offsets for lack of memory. */
  readonly onExpired?: (groupIds: readonly string[]) => Promise<unknown>;
  readonly topics: GroupTopics;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/** The maximum length of the client id in a member id. */
const PREFIX_MAX = 200;
const MISSING = "the topic or the partition does not exist";

interface Result {
  readonly errorCode: number;
  readonly errorMessage: string | null;
}
const SUCCESS: Result = { errorCode: errorCode("NONE"), errorMessage: null };

/** All methods throw what `Coordinator.submit` throws, unless they answer for each group alone. */
export class GroupCoordinator {
  readonly #options: GroupCoordinatorOptions;
  readonly #groups: Coordinator<GroupState, GroupCommand, GroupAnswer>;
  readonly #runner: AssignmentRunner;
  readonly #expiry: ExpiryRunner;
  /** Open connections of members, by number. */
  readonly #connections = new Set<number>();

  constructor(options: GroupCoordinatorOptions) {
    const { clock, findLogStarts, logger, onExpired, shard, topics } = options;
    this.#options = options;
    this.#groups = shard.host(createGroupMachine(options));
    const groups = this.#groups;
    this.#runner = new AssignmentRunner({ groups, clock, logger, topics: () => topics.all() });
    this.#expiry = new ExpiryRunner({ groups, clock, logger, findLogStarts, onExpired });
  }

  /** The estimated memory of its groups. */
  get stateBytes(): number {
    return this.#groups.state.usage.get("bytes") ?? 0;
  }

  /** Call it when the shard has loaded. Resolves after `stop`. */
  run(): Promise<void> {
    this.#expiry.start();
    return this.#runner.run();
  }

  /** Call it when the shard closes, or has lost its log. */
  stop(): void {
    this.#runner.stop();
    this.#expiry.stop();
  }

  /** The response may take as long as the request allows. */
  heartbeat(
    request: HeartbeatRequest,
    connection: GroupConnection,
  ): Promise<ResponseOf<"consumerGroupHeartbeat">> {
    const client = clientOf(connection);
    this.#hear(request, client);
    const answer = this.#submit({ kind: "heartbeat", request, client });
    this.#watch(connection);
    return request.share === undefined
      ? answer
      : answer.then((given) => {
          const epoch = given.memberEpoch;
          const partitions = this.#sharesOf(request).map((list) => ({ ...list, epoch }));
          return { ...given, partitions };
        });
  }

  /**
   * Reads, claims or writes a share group's state in one partition, for that partition's leader.
   */
  queueState(request: RequestOf<"queueState">): Promise<ResponseOf<"queueState">> {
    return this.#submit({ kind: "queueState", request });
  }

  /** @internal Returns a rate limit's stored bucket, and stores `emptyAtMs` if it is given. */
  queueBucket(groupId: string, emptyAtMs?: number | null): Promise<number | null> {
    return this.#submit({ kind: "queueBucket", groupId, emptyAtMs });
  }

  /** Returns the partitions in which a share group has started. */
  queuePartitions(groupId: string): Promise<AnswerOf<"queuePartitions">> {
    return this.#submit({ kind: "queuePartitions", groupId });
  }

  /** Returns the number of partitions of each existing topic that these settings read. */
  partitionCountsFor(
    settings: NonNullable<HeartbeatRequest["settings"]>,
  ): readonly { readonly topicId: TopicId; readonly partitions: number }[] {
    const topics = topicsRead({ settings }, this.#options.topics.all());
    return topics.map(({ partitionCount, topicId }) => ({ topicId, partitions: partitionCount }));
  }

  /** @internal Creates a share group without members, unless it exists. */
  async createQueue(
    groupId: string,
    defaults: CommandOf<"createQueue">["defaults"],
  ): Promise<void> {
    await this.#submit({ kind: "createQueue", groupId, defaults });
  }

  /** Sets start offsets of a share group without members. */
  async resetQueue(reset: Omit<CommandOf<"resetQueue">, "kind">): Promise<void> {
    await this.#submit({ kind: "resetQueue", ...reset });
  }

  /** @internal Sets the offsets of a topic that is being restored, unless the group has them. */
  async restoreOffsets(restored: Omit<CommandOf<"restoreOffsets">, "kind">): Promise<void> {
    await this.#submit({ kind: "restoreOffsets", ...restored });
  }

  leave(request: RequestOf<"leaveGroup">): Promise<ResponseOf<"leaveGroup">> {
    return this.#submit({ kind: "leave", request });
  }

  /** Kafka's JoinGroup. The response waits until the members have met. */
  joinClassic(request: ClassicJoin, connection: GroupConnection): Promise<ClassicJoined> {
    const isNew = request.memberId === "";
    const { clientPrefix = "member", memberId } = request;
    const name = isNew ? `${clientPrefix.slice(0, PREFIX_MAX)}-${this.#newId()}` : memberId;
    // Copy the bytes, because the request's buffer will be reused.
    const protocols = request.protocols.map((each) => ({
      name: each.name,
      metadata: each.metadata.slice(),
    }));
    const answer = this.#submit({
      kind: "joinClassic",
      isNew,
      request: { ...request, memberId: name, protocols },
      client: clientOf(connection),
    });
    this.#watch(connection);
    return answer;
  }

  /** Kafka's SyncGroup. The response waits for the leader's. */
  syncClassic(request: ClassicSync, connection: GroupConnection): Promise<ClassicSynced> {
    this.#hear(request, clientOf(connection));
    const assignments = request.assignments.map((each) => ({
      memberId: each.memberId,
      assignment: each.assignment.slice(),
    }));
    return this.#submit({ kind: "syncClassic", request: { ...request, assignments } });
  }

  /**
   * Kafka's Heartbeat.
   * @throws MillraceError `REBALANCE_IN_PROGRESS` and others that say to join again
   */
  async heartbeatClassic(request: ClassicMemberName, connection: GroupConnection): Promise<void> {
    this.#hear(request, clientOf(connection));
    const answer = this.#submit({ kind: "heartbeatClassic", request });
    this.#watch(connection);
    await answer;
  }

  /** `transaction`: of a client of Kafka. The offsets count once it is committed. */
  async commit(
    request: CommitRequest,
    connection: GroupConnection,
    transaction?: Omit<CommandOf<"commitLater">, "kind" | "request">,
  ): Promise<ResponseOf<"offsetCommit">> {
    const missing = new Set(this.#missing(request));
    const partitions = request.partitions.filter((entry) => !missing.has(entry));
    const client = clientOf(connection);
    // A transaction's commit comes from the producer, and shows nothing about the member.
    if (request.memberId !== null && transaction === undefined) {
      this.#hear({ groupId: request.groupId, memberId: request.memberId }, client);
    }
    const commit = { ...request, partitions };
    const answer = await (transaction === undefined
      ? this.#submit({ kind: "commit", request: commit, client })
      : this.#submit({ kind: "commitLater", request: commit, ...transaction }));
    const result = resultOf("UNKNOWN_TOPIC_ID", MISSING);
    const refused = Array.from(missing, ({ topicId, partition }) => ({
      topicId,
      partition,
      ...result,
    }));
    return { partitions: [...answer.partitions, ...refused] };
  }

  /**
   * The positions of a transaction, stored with the command that ends it. All are, or that command
   * is refused.
   * @throws MillraceError `UNKNOWN_TOPIC_ID`
   */
  commitWith(request: CommitRequest): Companion {
    if (this.#missing(request).length > 0) {
      throw new MillraceError("UNKNOWN_TOPIC_ID", MISSING);
    }
    return this.#groups.companion({ kind: "commitAll", request });
  }

  /**
   * The offsets that were committed in this transaction count now, or are forgotten. May be
   * repeated.
   */
  async transactionEnded(ended: Omit<CommandOf<"transactionEnded">, "kind">): Promise<void> {
    await this.#submit({ kind: "transactionEnded", ...ended });
  }

  /** Whether the group's members commit the epochs of the records that they have read. */
  hasTrueEpochs(groupId: string): boolean {
    const group = this.#groups.state.groups.get(groupId);
    return group !== undefined && kindOf(group).hasTrueEpochs;
  }

  /** Returns the positions as they were committed. They may count records that their logs have lost. */
  fetchOffsets(request: RequestOf<"offsetFetch">): Promise<AnswerOf<"fetch">> {
    return this.#submit({ kind: "fetch", request });
  }

  list(): Promise<ResponseOf<"listGroups">> {
    return this.#submit({ kind: "list" });
  }

  async describe(groupId: string): Promise<GroupDescription & Result> {
    try {
      return { ...this.#withShares(await this.#submit({ kind: "describe", groupId })), ...SUCCESS };
    } catch (error) {
      const nothing = { type: "consumer", state: "empty", epoch: 0, assignor: "", members: [] };
      return { groupId, ...nothing, ...resultOfError(error) };
    }
  }

  #withShares(group: GroupDescription): GroupDescription {
    const withShares = (member: GroupDescription["members"][number]) => {
      const partitions = this.#sharesOf({ groupId: group.groupId, memberId: member.memberId });
      return { ...member, partitions, target: partitions };
    };
    return group.type === "share" ? { ...group, members: group.members.map(withShares) } : group;
  }

  async delete(groupId: string): Promise<ResponseOf<"deleteGroups">["groups"][number]> {
    try {
      while (!(await this.#submit({ kind: "delete", groupId }))) {
        // Large groups take several steps.
      }
      return { groupId, ...SUCCESS };
    } catch (error) {
      return { groupId, ...resultOfError(error) };
    }
  }

  /**
   * Deletes what was committed for the partitions that `choose` returns. It chooses again if the group
   * has changed meanwhile, because a new member may read them.
   * @throws MillraceError `GROUP_ID_NOT_FOUND`, and what `choose` throws
   */
  async deleteOffsets(
    groupId: string,
    choose: (group: GroupDescription) => CommandOf<"deleteOffsets">["partitions"],
  ): Promise<void> {
    for (let isDone = false; !isDone;) {
      const group = this.#withShares(await this.#submit({ kind: "describe", groupId }));
      isDone = await this.#deleteOffsets({
        groupId,
        epoch: group.epoch,
        partitions: choose(group),
      });
    }
  }

  async #deleteOffsets({
    partitions,
    ...group
  }: Omit<CommandOf<"deleteOffsets">, "kind">): Promise<boolean> {
    for (let from = 0; from < partitions.length; from += STEP_RECORDS_MAX.limit) {
      const some = partitions.slice(from, from + STEP_RECORDS_MAX.limit);
      if (!(await this.#submit({ kind: "deleteOffsets", ...group, partitions: some }))) {
        return false;
      }
    }
    return true;
  }

  /** These topics appeared, or went, or have other partitions now. */
  async topicsChanged(topics: CommandOf<"topicsChanged">["topics"]): Promise<void> {
    await this.#submit({ kind: "topicsChanged", topics });
  }

  /** Deletes the committed offsets of deleted topics. */
  async topicsRemoved(topicIds: readonly TopicId[]): Promise<void> {
    while (!(await this.#submit({ kind: "topicsRemoved", topicIds }))) {
      // Many offsets take several steps.
    }
  }

  /** All groups at a glance. Uncommitted changes are among them. */
  overview(): Iterable<GroupOverview> {
    return overview(this.#groups.state);
  }

  /**
   * Yields the offsets of all groups, or of one, in the wanted topics. Uncommitted changes are among
   * them, until `whenCommitted` has resolved.
   */
  *positions(
    isWanted: (topicId: TopicId) => boolean,
    groupId?: string,
  ): Generator<TopicPositions, void, void> {
    const { groups } = this.#groups.state;
    const topicOf = (topicId: TopicId): GroupTopic | undefined =>
      isWanted(topicId) ? this.#options.topics.get(topicId) : undefined;
    for (const id of groupId === undefined ? groups.keys() : [groupId]) {
      const group = groups.get(id);
      if (group !== undefined) {
        yield* positionsOf(id, group, topicOf);
      }
    }
  }

  /** Resolves when all changes so far are committed. Rejects while the shard loads. */
  whenCommitted(): Promise<void> {
    return this.#submit({ kind: "barrier" });
  }

  /** @internal Returns a group with its offsets, for figures. Uncommitted changes are among them. */
  factsOf(groupId: string, at: Parameters<typeof offsetsOf>[2]): GroupFacts | undefined {
    const { state } = this.#groups;
    const group = state.groups.get(groupId);
    const request = { groupId, partitions: null, withProgress: false, withStandstills: true };
    return (
      group && {
        description: this.#withShares(descriptionOf(state, groupId, group)),
        offsets: offsetsOf(state, request, at),
        progressOf: ({ partition, topicId }) =>
          group.offsets.get(topicId)?.get(partition)?.progress,
      }
    );
  }

  /** Whether the group exists, and is no queue. */
  isOrdinary(groupId: string): boolean {
    const group = this.#groups.state.groups.get(groupId);
    return group !== undefined && !kindOf(group).isQueue;
  }

  /** @internal Counts a queue's workers. */
  workersOf(groupId: string): { readonly count: number; readonly pausedCount: number } {
    const group = this.#groups.state.groups.get(groupId);
    const paused = [...(group?.sessions.values() ?? [])].filter(({ isPaused }) => isPaused);
    return { count: group?.members.size ?? 0, pausedCount: paused.length };
  }

  /** Returns what a member asked for last, or undefined if the group has no such member. */
  subscriptionOf({
    groupId,
    memberId,
  }: MemberName): Pick<HeartbeatRequest, "regex" | "settings"> | undefined {
    return this.#groups.state.groups.get(groupId)?.members.get(memberId);
  }

  /** Returns the id of the member that has this `group.instance.id`. */
  memberWithInstance(groupId: string, instanceId: string | null): string | undefined {
    const group = this.#groups.state.groups.get(groupId);
    return group && memberWithInstance(group, instanceId);
  }

  /** The topics for which offsets are committed. */
  topicsWithOffsets(): ReadonlySet<TopicId> {
    const groups = [...this.#groups.state.groups.values()];
    return new Set(groups.flatMap(({ offsets }) => [...offsets.keys()]));
  }

  #sharesOf({ groupId, memberId }: MemberName): readonly TopicPartitions[] {
    const group = this.#groups.state.groups.get(groupId);
    return group === undefined ? [] : shareAssignment(group, memberId, this.#options.topics.all());
  }

  /** Partitions that do not exist. */
  #missing({ partitions }: CommitRequest): CommitRequest["partitions"] {
    const { topics } = this.#options;
    return partitions.filter(
      ({ partition, topicId }) => partition >= (topics.get(topicId)?.partitionCount ?? 0),
    );
  }

  #submit<K extends CommandKind>(command: CommandOf<K>): Promise<AnswerOf<K>> {
    return this.#groups.submit(command as GroupCommand) as Promise<AnswerOf<K>>;
  }

  #newId(): string {
    return randomUuid(this.#options.random);
  }

  #hear(request: MemberName & MemberReport, client: ClientInfo): void {
    const { groupId, held, isPaused, memberId, waits } = request;
    // When it fails, the request behind it does too, and reports the cause.
    this.#submit({ kind: "heard", groupId, memberId, client, held, isPaused, waits }).catch(
      () => undefined,
    );
  }

  #watch({ connection, whenClosed }: GroupConnection): void {
    if (!this.#connections.has(connection)) {
      this.#connections.add(connection);
      whenClosed(() => {
        this.#connections.delete(connection);
        // Without leadership there is nothing to do: the next coordinator gives every member a full
        // session.
        this.#submit({ kind: "disconnected", connection }).catch(() => undefined);
      });
    }
  }
}

const clientOf = ({ whenClosed: _, ...client }: GroupConnection): ClientInfo => client;

const resultOf = (error: WireErrorName, message: string): Result => ({
  errorCode: errorCode(error),
  errorMessage: message,
});

function resultOfError(error: unknown): Result {
  if (isMillraceError(error) && error.code in wireErrors) {
    return resultOf(error.code as WireErrorName, error.reason);
  }
  throw error;
}
