// Consumer groups: who is in them, how far they are, and moving them elsewhere. Each group is asked
// at its coordinator.

import { errorFromItem } from "@millrace/client-core";
import {
  firstPassOf,
  isMillraceError,
  type NodeId,
  type Offset,
  progressAfterMove,
  type TimestampMs,
  withFirstPass,
} from "@millrace/protocol";
import {
  type AdminContext,
  type Attempt,
  type CallOptions,
  call,
  knownTopic,
} from "../calls/call.js";
import { askCoordinators } from "../calls/coordinators.js";
import { named, type TopicPartitions, topicNames } from "../topics/topic-names.js";

/** One of the cluster's groups. */
export interface GroupListing {
  readonly groupId: string;
  /** `"consumer"`, `"share"` for a queue, or `"classic"` for Kafka's older protocol. */
  readonly type: string;
  /**
   * `"empty"`, `"assigning"` (members changed), `"reconciling"` (partitions move) or `"stable"`.
   */
  readonly state: string;
  readonly memberCount: number;
}

/** One consumer of a group. */
export interface GroupMember {
  readonly memberId: string;
  /** The member's own name (`group.instance.id`); null: none. */
  readonly instanceId: string | null;
  /** The name that the user gave the client; null: none. */
  readonly clientId: string | null;
  /**
   * The host of the member's last request; null without a request since the coordinator started.
   */
  readonly clientHost: string | null;
  readonly isConnected: boolean;
  /** The topics that the member subscribes to by name, also those that do not exist. */
  readonly topics: readonly string[];
  /** The member's current partitions, including those that it is releasing. */
  readonly partitions: readonly TopicPartitions[];
  /** The member's target assignment. */
  readonly target: readonly TopicPartitions[];
}

/** A group with its members. */
export interface GroupDescription extends Omit<GroupListing, "memberCount"> {
  /** Counts the changes of members and of who has which partition. */
  readonly epoch: number;
  readonly assignor: string;
  readonly members: readonly GroupMember[];
}

/** Where a group is in one partition. */
export interface GroupOffset {
  readonly topic: string;
  readonly partition: number;
  /** The offset of the next record to process. */
  readonly offset: Offset;
  /** The metadata that the consumer committed with it; null for none. */
  readonly metadata: string | null;
  readonly committedAtMs: TimestampMs;
}

/** Where a group shall be in one partition. */
export interface GroupOffsetChange extends Pick<GroupOffset, "topic" | "partition" | "offset"> {
  readonly metadata?: string | null | undefined;
}

/** A member to remove: by one of its two names. */
export type GroupMemberName =
  | { readonly memberId: string; readonly instanceId?: undefined }
  | { readonly instanceId: string; readonly memberId?: undefined };

/** Asks every broker for those that it coordinates. */
export async function listGroups(
  context: AdminContext,
  options: CallOptions,
): Promise<readonly GroupListing[]> {
  const { client } = context;
  const lists = await call(context, options, (attempt) =>
    askCoordinators(context, attempt, (nodeId) =>
      client.request({ nodeId }, "listGroups", {}, attempt),
    ),
  );
  // Two brokers may list a group while it moves.
  const all = lists.flatMap(({ body }) => body.groups);
  const groups = [...new Map(all.map((group) => [group.groupId, group])).values()];
  return groups.sort((one, other) => (one.groupId < other.groupId ? -1 : 1));
}

export function describeGroup(
  context: AdminContext,
  groupId: string,
  options: CallOptions,
): Promise<GroupDescription> {
  return atCoordinator(context, { groupId, options }, async (nodeId, attempt) => {
    const request = { groupIds: [groupId] };
    const answer = await context.client.request(
      { nodeId },
      "consumerGroupDescribe",
      request,
      attempt,
    );
    const group = first(answer.body.groups);
    const { assignor, epoch, state, type } = group;
    const lists = group.members.flatMap(({ partitions, target }) => [...partitions, ...target]);
    const names = await topicNames(context, lists, attempt);
    return {
      groupId,
      type,
      state,
      epoch,
      assignor,
      members: group.members.map((member) => ({
        memberId: member.memberId,
        instanceId: member.settings.instanceId,
        clientId: member.clientId,
        clientHost: member.clientHost,
        isConnected: member.isConnected,
        topics: member.settings.topics,
        partitions: named(member.partitions, names),
        target: named(member.target, names),
      })),
    };
  });
}

/** The options of `deleteGroup`. */
export interface DeleteGroupOptions extends CallOptions {
  /**
   * Deletes the group of a queue of `defineQueue`, although its topic stays. A later worker then runs
   * all jobs of that topic, the finished ones again. Default: such a call is refused.
   */
  readonly keepTopic?: boolean | undefined;
}

export async function deleteGroup(
  context: AdminContext,
  groupId: string,
  { keepTopic, ...options }: DeleteGroupOptions,
): Promise<void> {
  await atCoordinator(context, { groupId, options }, async (nodeId, attempt) => {
    const request = { groupIds: [groupId], keepTopic };
    const answer = await context.client.request({ nodeId }, "deleteGroups", request, attempt);
    first(answer.body.groups);
  });
}

export async function deleteGroupOffsets(
  context: AdminContext,
  request: { readonly groupId: string; readonly topic: string },
  options: CallOptions,
): Promise<void> {
  await atCoordinator(context, { groupId: request.groupId, options }, async (nodeId, attempt) => {
    await context.client.request({ nodeId }, "deleteGroupOffsets", request, attempt);
  });
}

export function listGroupOffsets(
  context: AdminContext,
  groupId: string,
  options: CallOptions,
): Promise<readonly GroupOffset[]> {
  return listCommits(context, { groupId }, options);
}

export interface Commit extends GroupOffset {
  readonly progress?: Uint8Array | null;
}

interface CommitQuery {
  readonly groupId: string;
  readonly withProgress?: boolean;
}

export function listCommits(
  context: AdminContext,
  query: CommitQuery,
  options: CallOptions,
): Promise<readonly Commit[]> {
  return atCoordinator(context, { groupId: query.groupId, options }, async (nodeId, attempt) => {
    const request = { withProgress: false, ...query, partitions: null };
    const { body } = await context.client.request({ nodeId }, "offsetFetch", request, attempt);
    const names = await topicNames(context, body.partitions, attempt);
    return body.partitions
      .flatMap(({ committedAtMs, metadata, offset, partition, progress, topicId }) => {
        const topic = names.get(topicId);
        const commit = {
          partition,
          offset,
          metadata,
          committedAtMs,
          ...(query.withProgress && { progress }),
        };
        return topic === undefined ? [] : [{ topic, ...commit }];
      })
      .sort((a, b) =>
        a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1,
      );
  });
}

export async function alterGroupOffsets(
  context: AdminContext,
  request: { readonly groupId: string; readonly offsets: readonly GroupOffsetChange[] },
  options: CallOptions,
): Promise<void> {
  const { groupId, offsets } = request;
  await atCoordinator(context, { groupId, options }, async (nodeId, attempt) => {
    const names = [...new Set(offsets.map(({ topic }) => topic))];
    // A topic may have been created again since its id was cached.
    await attempt.lookUp(context.client.metadata.refresh(names, attempt));
    const topics = await Promise.all(names.map((name) => knownTopic(context, name, attempt)));
    const ids = new Map(topics.map(({ name, topicId }) => [name, topicId]));
    const partitions = offsets.map(({ metadata = null, offset, partition, topic }) => ({
      topicId: ids.get(topic) ?? "",
      partition,
      epoch: -1,
      offset,
      leaderEpoch: -1,
      metadata,
      progress: null,
    }));
    const lookUp = { groupId, partitions: null, withProgress: true };
    const before = await context.client.request({ nodeId }, "offsetFetch", lookUp, attempt).then(
      (found) => found.body.partitions,
      // The commit decides whether the caller may do this, and names what is wrong.
      (error: unknown) => (isMillraceError(error) && !error.retriable ? [] : Promise.reject(error)),
    );
    const stored = new Map(before.map((each) => [`${each.topicId} ${each.partition}`, each]));
    const moved = partitions.map((each) => {
      const old = stored.get(`${each.topicId} ${each.partition}`);
      const progress = old === undefined ? null : progressAfterMove(old, each.offset);
      return withFirstPass({ ...each, progress }, old && firstPassOf(old));
    });
    const body = { groupId, memberId: null, partitions: moved };
    const answer = await context.client.request({ nodeId }, "offsetCommit", body, attempt);
    for (const item of answer.body.partitions) {
      throwError(item);
    }
  });
}

export async function removeGroupMembers(
  context: AdminContext,
  request: { readonly groupId: string; readonly members: readonly GroupMemberName[] },
  options: CallOptions,
): Promise<void> {
  const { groupId } = request;
  const members = request.members.map(({ instanceId = null, memberId = null }) => ({
    instanceId,
    memberId,
  }));
  await atCoordinator(context, { groupId, options }, async (nodeId, attempt) => {
    const body = { groupId, members, isRestarting: false };
    const answer = await context.client.request({ nodeId }, "leaveGroup", body, attempt);
    for (const item of answer.body.members) {
      throwError(item);
    }
  });
}

interface WireError {
  readonly errorCode: number;
  readonly errorMessage: string | null;
  readonly groupId?: string;
}

/** Looks the coordinator up for each attempt: it may have moved. */
export function atCoordinator<T>(
  context: AdminContext,
  { groupId, options }: { readonly groupId: string; readonly options: CallOptions },
  ask: (nodeId: NodeId, attempt: Attempt) => Promise<T>,
): Promise<T> {
  return call(context, options, async (attempt) => {
    const request = { groupIds: [groupId] };
    const found = await context.client.request("any", "findCoordinator", request, attempt);
    return ask(first(found.body.coordinators).nodeId, attempt);
  });
}

/** The only item, or its error thrown. */
function first<Item extends WireError>(items: readonly Item[]): Item {
  const [item] = items;
  if (item === undefined) {
    throw errorFromItem({ errorCode: -1, errorMessage: "the broker's response is empty" });
  }
  throwError(item);
  return item;
}

function throwError(item: WireError): void {
  if (item.errorCode !== 0) {
    throw errorFromItem(item, item.groupId === undefined ? {} : { groupId: item.groupId });
  }
}
