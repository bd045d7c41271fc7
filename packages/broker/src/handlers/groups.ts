// Consumer groups: each request goes to the coordinator of its group on this node.

import type { GroupConnection } from "@millrace/groups";
import { errorCode, type RequestOf, type TopicId } from "@millrace/protocol";
import type { TransactionName } from "@millrace/transactions";
import type { BrokerServices } from "../broker-services.js";
import type { Access } from "../security/access.js";
import { wireErrorOf } from "../wire-error.js";
import { withClassicPartitions } from "./classic-partitions.js";
import type { Answer, Call, Handler } from "./handler.js";
import { inParts } from "./in-parts.js";
import { brokerEntries } from "./metadata.js";
import { refuseRepeats } from "./repeats.js";

/** The results for each group, in order. */
const forEachGroup = <T>(
  groupIds: readonly string[],
  { connection }: Pick<Call, "connection">,
  work: (groupId: string) => Promise<T>,
): Promise<readonly T[]> =>
  inParts(groupIds, connection, (part) => Promise.all(part.map((groupId) => work(groupId))));

export const findCoordinator: Handler<"findCoordinator"> = async (broker, { groupIds }, call) => ({
  body: {
    coordinators: await forEachGroup(groupIds, call, async (groupId) => {
      try {
        const nodeId = await broker.groups.locate(groupId);
        const url = brokerEntries(broker, call).find((entry) => entry.nodeId === nodeId)?.url ?? "";
        return { groupId, nodeId, url, errorCode: errorCode("NONE"), errorMessage: null };
      } catch (error) {
        return { groupId, nodeId: -1, url: "", ...itemError(error) };
      }
    }),
  },
});

export const consumerGroupHeartbeat: Handler<"consumerGroupHeartbeat"> = async (
  broker,
  request,
  call,
) => ({ body: await broker.groups.of(request.groupId).heartbeat(request, connectionOf(call)) });

export const leaveGroup: Handler<"leaveGroup"> = async (broker, request) => ({
  body: await broker.groups.of(request.groupId).leave(request),
});

/** `transaction`: of a client of Kafka. The offsets count once it is committed. */
export async function offsetCommit(
  broker: BrokerServices,
  request: RequestOf<"offsetCommit">,
  call: Call,
  transaction?: TransactionName,
): Promise<Answer<"offsetCommit">> {
  refuseRepeats(request.partitions);
  const { allowed, refused } = byAccess(request.partitions, call);
  if (allowed.length === 0 && refused.length > 0) {
    return { body: { partitions: refused } };
  }
  const commit = { ...request, partitions: allowed };
  const groups = broker.groups.of(request.groupId);
  const { partitions } = await groups.commit(commit, connectionOf(call), transaction);
  return { body: { partitions: [...partitions, ...refused] } };
}

interface Place {
  readonly topicId: TopicId;
  readonly partition: number;
}

/** Splits a list into the entries that the caller may access, and the responses for the rest. */
function byAccess<Entry extends Place>(entries: readonly Entry[], { access }: Call) {
  const allowed: Entry[] = [];
  const refused: (Place & ReturnType<typeof itemError>)[] = [];
  for (const entry of entries) {
    const problem = access.topicProblem(entry.topicId);
    if (problem === undefined) {
      allowed.push(entry);
    } else {
      const { partition, topicId } = entry;
      refused.push({ topicId, partition, ...itemError(problem) });
    }
  }
  return { allowed, refused };
}

/** Those that the caller may know of. */
export const shown = <Group extends { readonly groupId: string }>(
  groups: readonly Group[],
  access: Access,
): readonly Group[] => groups.filter(({ groupId }) => access.shows("group", groupId));

/** Answers may be large: each waits until the client has taken those before. */
export const offsetFetch: Handler<"offsetFetch"> = (broker, request, { access, connection }) => {
  refuseRepeats(request.partitions ?? []);
  return connection.inTurn(async () => {
    const found = await broker.groups.of(request.groupId).fetchOffsets(request);
    const partitions = found.partitions.flatMap((entry) => {
      const problem = access.topicProblem(entry.topicId);
      if (problem === undefined) {
        return entry;
      }
      const nothing = { offset: -1, leaderEpoch: -1, metadata: null, committedAtMs: -1 };
      const refused = { ...entry, ...nothing, progress: null, ...itemError(problem) };
      return request.partitions === null ? [] : refused;
    });
    const sizes = partitions.map(
      ({ metadata, progress }) => (metadata?.length ?? 0) + (progress?.length ?? 0),
    );
    connection.responses.demandRoomFor(sizes.reduce((sum, each) => sum + each, 0));
    return { body: { partitions } };
  });
};

export const listGroups: Handler<"listGroups"> = (broker, _, { access, connection }) =>
  connection.inTurn(async () => {
    const lists = await Promise.all(broker.groups.all().map((groups) => groups.list()));
    return { body: { groups: lists.flatMap(({ groups }) => shown(groups, access)) } };
  });

export const consumerGroupDescribe: Handler<"consumerGroupDescribe"> = (
  broker,
  { groupIds },
  call,
) => call.connection.inTurn(() => describeGroups(broker, groupIds, call));

type Described = Answer<"consumerGroupDescribe">["body"]["groups"][number];

/** Without topics that the caller may not know of. */
function withoutHidden<Group extends Described>(group: Group, access: Access): Group {
  if (access.isUnbound) {
    return group;
  }
  const isShown = ({ topicId }: { readonly topicId: TopicId }): boolean =>
    access.topicProblem(topicId, "describe") === undefined;
  const members = group.members.map((member) => ({
    ...member,
    settings: {
      ...member.settings,
      topics: member.settings.topics.filter((name) => access.shows("topic", name)),
    },
    partitions: member.partitions.filter(isShown),
    target: member.target.filter(isShown),
  }));
  return { ...group, members };
}

async function describeGroups(
  broker: BrokerServices,
  groupIds: readonly string[],
  call: Call,
): Promise<Answer<"consumerGroupDescribe">> {
  const nothing = { type: "consumer", state: "empty", epoch: 0, assignor: "", members: [] };
  const groups = await forEachGroup(groupIds, call, async (groupId) => {
    try {
      const group = await broker.groups.of(groupId).describe(groupId);
      return withoutHidden(withClassicPartitions(broker, group), call.access);
    } catch (error) {
      return { groupId, ...nothing, ...itemError(error) };
    }
  });
  return { body: { groups } };
}

export const deleteGroups: Handler<"deleteGroups"> = async (broker, { groupIds }, call) => {
  const groups = await forEachGroup(groupIds, call, async (groupId) => {
    try {
      return await broker.groups.of(groupId).delete(groupId);
    } catch (error) {
      return { groupId, ...itemError(error) };
    }
  });
  return { body: { groups } };
};

export function connectionOf({ connection }: Call): GroupConnection {
  return {
    connection: connection.number,
    clientId: connection.clientId,
    clientHost: connection.remoteAddress,
    ...(connection.keepsSessions && { keepsSessions: true }),
    whenClosed(callback) {
      if (connection.isOpen) {
        connection.whenClosed(callback);
      } else {
        callback();
      }
    },
  };
}

function itemError(error: unknown): { errorCode: number; errorMessage: string } {
  const { error: name, message } = wireErrorOf(error);
  return { errorCode: errorCode(name), errorMessage: message };
}
