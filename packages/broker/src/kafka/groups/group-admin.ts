// The admin requests about groups. Those that the coordinator assigns are shown to older tools,
// too, as if their members had agreed among themselves.

import type { ClassicDescription, GroupDescription } from "@millrace/groups";
import { encodeConsumerAssignment, type ResponseInput } from "@millrace/kafka-protocol";
import { errorCode, MillraceError } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { withClassicPartitions } from "../../handlers/groups/classic-partitions.js";
import {
  type DeletionServices,
  deleteGroups as deleteNatively,
  shown,
} from "../../handlers/groups/groups.js";
import { groupText, topicText } from "../../requests/audit-texts.js";
import { groupResource, namedTopic } from "../../requests/authorization.js";
import { byItself } from "../../requests/division.js";
import { authorizedOperations } from "../translation/authorized-operations.js";
import { GROUP_SUBSCRIBED_TO_TOPIC, kafkaCode } from "../translation/errors.js";
import type { KafkaCall, KafkaOperation } from "../translation/handler.js";
import { forAllPartitions, topicOf, UNKNOWN_TOPIC } from "../translation/topics.js";
import {
  type Described,
  type DescribedMember,
  describeAll,
  failedGroup,
  groupFields,
  hostOf,
  memberFields,
  named,
  stateOf,
} from "./group-descriptions.js";

type Services = Needs<"advertisedUrl" | "controller" | "groups" | "nodeId" | "partitions">;

const NOT_FOUND = errorCode("GROUP_ID_NOT_FOUND");
const noBytes = new Uint8Array(0);

/** Kafka shows a group that only ever had offsets as a classic one without a protocol. */
const isSimple = ({ epoch, state, type }: Pick<Described, "epoch" | "state" | "type">): boolean =>
  type === "consumer" && state === "empty" && epoch === 0;

/** An empty filter lets everything pass. Case does not matter. */
function filterOf(wanted: readonly string[]): (value: string) => boolean {
  const names = new Set(wanted.map((name) => name.trim().toLowerCase()));
  return (value) => names.size === 0 || names.has(value.toLowerCase());
}

export const listGroups: KafkaOperation<"listGroups", Services> = {
  authorize: { group: "describe" },
  audit: "none",
  quota: "time",
  handle(broker, { statesFilter, typesFilter }, { access }) {
    const hasState = filterOf(statesFilter);
    const hasType = filterOf(typesFilter);
    const all = broker.groups.all().flatMap((coordinator) => [...coordinator.overview()]);
    const groups = shown(all, access).map((group) => ({
      groupId: group.groupId,
      protocolType: isSimple(group) ? "" : group.protocolType,
      groupState: stateOf(group.state),
      groupType: isSimple(group) ? "classic" : group.type,
    }));
    return {
      errorCode: 0,
      groups: groups.filter((group) => hasState(group.groupState) && hasType(group.groupType)),
    };
  },
  refuse: (_, problem) => ({ errorCode: problem.errorCode, groups: [] }),
};

type OldGroup = ResponseInput<"describeGroups">["groups"][number];

/** Before this version an unknown group is no error: it is dead (KIP-1043). */
const UNKNOWN_IS_ERROR_FROM = 6;

function describeOld(broker: Services, group: Described, { access, version }: KafkaCall): OldGroup {
  const { groupId, members, state, type } = group;
  if (group.errorCode !== 0 || type === "share") {
    const problem = group.errorCode || NOT_FOUND;
    const isUnknown = problem === NOT_FOUND;
    const code = isUnknown && version < UNKNOWN_IS_ERROR_FROM ? 0 : kafkaCode(problem);
    const { errorMessage } = group;
    return { ...nothing(groupId, code), errorMessage, groupState: isUnknown ? "Dead" : "" };
  }
  if (isSimple(group)) {
    return { ...nothing(groupId, 0), groupState: stateOf(state) };
  }
  const classic = type === "classic" ? classicOf(group) : undefined;
  // The consumers' own metadata names topics, including those hidden from the caller.
  const isWhole = access.isUnbound || classic?.protocolType !== "consumer";
  const own = new Map(isWhole ? classic?.members.map((member) => [member.memberId, member]) : []);
  const described = {
    errorCode: 0,
    groupId,
    groupState: stateOf(state),
    protocolType: classic?.protocolType ?? "consumer",
    protocolData: classic?.protocolName ?? group.assignor,
    members: members.map((member) => ({
      memberId: member.memberId,
      groupInstanceId: member.settings.instanceId,
      clientId: member.clientId ?? "",
      clientHost: hostOf(member.clientHost),
      memberMetadata: own.get(member.memberId)?.metadata ?? noBytes,
      memberAssignment:
        own.get(member.memberId)?.assignment ??
        encodeConsumerAssignment(
          named(broker, member.partitions).map(({ topicName, partitions }) => ({
            topic: topicName,
            partitions,
          })),
        ),
    })),
  };
  if (classic === undefined || state === "stable") {
    return described;
  }
  // During a rebalance the protocol and the assignments are those of a former generation.
  const blank = { memberMetadata: noBytes, memberAssignment: noBytes };
  const blanked = described.members.map((member) => ({ ...member, ...blank }));
  return { ...described, protocolData: "", members: blanked };
}

/** Only coordinators of this node say it; the native protocol does not carry it. */
const classicOf = (group: Described): ClassicDescription | undefined =>
  (group as GroupDescription).classic;

const nothing = (groupId: string, code: number): OldGroup => ({
  errorCode: code,
  groupId,
  groupState: "",
  protocolType: "",
  protocolData: "",
  members: [],
});

export const describeGroups: KafkaOperation<"describeGroups", Services> = {
  authorize: {
    group: "describe",
    entries: [{ list: "groups", answers: "groups", resource: groupResource }],
  },
  audit: "none",
  quota: "time",
  sliced: { lists: [{ list: "groups", nameOf: byItself }] },
  async handle(broker, { groups, includeAuthorizedOperations }, call) {
    const described = await describeAll(broker, groups, call, (group) => {
      const entry = describeOld(broker, group, call);
      const resource = { type: "group", name: entry.groupId } as const;
      const isWanted = includeAuthorizedOperations && entry.errorCode === 0;
      return {
        ...entry,
        authorizedOperations: authorizedOperations(call.access, resource, isWanted),
      };
    });
    return { groups: described };
  },
  refuse: ({ groups }, problem) => ({
    groups: groups.map((groupId) => nothing(groupId, problem.errorCode)),
  }),
};

const CONSUMER_MEMBER = 1;

/** Returns the subscription as the member sent it, without the topics that its regex matches. */
function subscriptionOf(broker: Services, groupId: string, member: DescribedMember) {
  const { memberId, settings } = member;
  const regex = broker.groups.of(groupId).subscriptionOf({ groupId, memberId })?.regex;
  const named = regex && new Set(regex.named);
  return {
    subscribedTopicNames: settings.topics.filter((topic) => named?.has(topic) ?? true),
    subscribedTopicRegex: regex?.source ?? "",
  };
}

export const consumerGroupDescribe: KafkaOperation<"consumerGroupDescribe", Services> = {
  authorize: {
    group: "describe",
    entries: [{ list: "groupIds", answers: "groups", resource: groupResource }],
  },
  audit: "none",
  quota: "time",
  sliced: { lists: [{ list: "groupIds", answers: "groups", nameOf: byItself }] },
  async handle(broker, { groupIds, includeAuthorizedOperations }, call) {
    return {
      groups: await describeAll(broker, groupIds, call, (group) => {
        const { errorMessage, groupId, type } = group;
        if (group.errorCode !== 0 || type !== "consumer" || isSimple(group)) {
          // Clients then ask for it as a classic one.
          const code = group.errorCode === 0 ? NOT_FOUND : kafkaCode(group.errorCode);
          return failedGroup(groupId, { errorCode: code, errorMessage });
        }
        return {
          ...groupFields(group, call, includeAuthorizedOperations),
          members: group.members.map((member) => ({
            ...memberFields(broker, member),
            ...subscriptionOf(broker, groupId, member),
            instanceId: member.settings.instanceId,
            targetAssignment: { topicPartitions: named(broker, member.target) },
            memberType: CONSUMER_MEMBER,
          })),
        };
      }),
    };
  },
  refuse: ({ groupIds }, problem) => ({
    groups: groupIds.map((groupId) => failedGroup(groupId, problem)),
  }),
};

export const deleteGroups: KafkaOperation<"deleteGroups", DeletionServices> = {
  authorize: {
    group: "delete",
    entries: [{ list: "groupsNames", answers: "results", resource: groupResource }],
  },
  audit: ({ groupsNames }) => [...new Set(groupsNames)].map(groupText),
  quota: "time",
  sliced: { lists: [{ list: "groupsNames", answers: "results", nameOf: byItself }] },
  async handle(broker, { groupsNames }, call) {
    const request = { groupIds: [...new Set(groupsNames)] };
    const { groups } = (await deleteNatively.handle(broker, request, call)).body;
    return {
      results: groups.map(({ groupId, errorCode: code }) => ({
        groupId,
        errorCode: kafkaCode(code),
      })),
    };
  },
  refuse: ({ groupsNames }, problem) => ({
    results: groupsNames.map((groupId) => ({ groupId, errorCode: problem.errorCode })),
  }),
};

/**
 * The topics that the members read.
 * @throws MillraceError when the topics cannot be determined
 */
function topicsInUse(broker: Services, group: GroupDescription): ReadonlySet<string> {
  const { groupId, members, state, type } = group;
  const protocolType = group.classic?.protocolType ?? "consumer";
  if (members.length > 0 && protocolType !== "consumer") {
    throw new MillraceError(
      "NON_EMPTY_GROUP",
      `${groupId} has members of the kind ${protocolType}`,
    );
  }
  if (type === "classic" && !["empty", "stable"].includes(state)) {
    throw new MillraceError("REBALANCE_IN_PROGRESS", `the members of ${groupId} are meeting`);
  }
  return new Set(
    members.flatMap(({ partitions, settings, target }) => [
      ...settings.topics,
      ...named(broker, [...partitions, ...target]).map(({ topicName }) => topicName),
    ]),
  );
}

export const offsetDelete: KafkaOperation<"offsetDelete", Services> = {
  authorize: {
    group: "delete",
    topic: "read",
    whole: ({ groupId, topics }) => [groupResource(groupId), ...topics.map(namedTopic)],
  },
  audit: ({ groupId, topics }) => [
    groupText(groupId),
    ...topics.map(({ name }) => topicText(name)),
  ],
  quota: "time",
  async handle(broker, { groupId, topics }) {
    let inUse: ReadonlySet<string> = new Set();
    await broker.groups.of(groupId).deleteOffsets(groupId, (group) => {
      if (group.type === "share") {
        throw new MillraceError("GROUP_ID_NOT_FOUND");
      }
      inUse = topicsInUse(broker, withClassicPartitions(broker, group));
      return topics.flatMap(({ name, partitions }) => {
        const topicId = inUse.has(name) ? undefined : topicOf(broker, name)?.topicId;
        return topicId ? partitions.map((it) => ({ topicId, partition: it.partitionIndex })) : [];
      });
    });
    const codeOf = (name: string): number =>
      inUse.has(name) ? GROUP_SUBSCRIBED_TO_TOPIC : topicOf(broker, name) ? 0 : UNKNOWN_TOPIC;
    return {
      errorCode: 0,
      topics: topics.flatMap((it) => forAllPartitions([it], { errorCode: codeOf(it.name) })),
    };
  },
  refuse: (_, problem) => ({ errorCode: problem.errorCode, topics: [] }),
};
