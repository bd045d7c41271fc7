// The parts that Kafka's descriptions of classic, consumer and share groups have in common.

import type { ResponseOf as NativeResponseOf, TopicId } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { consumerGroupDescribe as describeNatively } from "../../handlers/groups/groups.js";
import { authorizedOperations } from "../translation/authorized-operations.js";
import type { KafkaCall } from "../translation/handler.js";

type Services = Needs<"advertisedUrl" | "controller" | "groups" | "nodeId">;

export type Described = NativeResponseOf<"consumerGroupDescribe">["groups"][number];
export type DescribedMember = Described["members"][number];

/** Describes each group once, and returns what `convert` makes of each description. */
export async function describeAll<Entry>(
  broker: Services,
  groupIds: readonly string[],
  call: KafkaCall,
  convert: (group: Described) => Entry,
): Promise<Entry[]> {
  const { body } = await describeNatively.handle(
    broker,
    { groupIds: [...new Set(groupIds)] },
    call,
  );
  return body.groups.map(convert);
}

/** Partitions with the names of their topics; those of deleted topics are left out. */
export function named(broker: Services, entries: DescribedMember["partitions"]) {
  return entries.flatMap(({ topicId, partitions }) => {
    const topicName = broker.controller.image.topicsById.get(topicId)?.name;
    return topicName === undefined ? [] : [{ topicId: topicId as TopicId, topicName, partitions }];
  });
}

/** Kafka's names of states. */
const states: Readonly<Record<string, string>> = {
  empty: "Empty",
  stable: "Stable",
  preparing: "PreparingRebalance",
  completing: "CompletingRebalance",
  assigning: "Assigning",
  reconciling: "Reconciling",
};
export const stateOf = (state: string): string => states[state] ?? "Unknown";

/** Returns a client's address in Kafka's form: a slash, and no port. */
export const hostOf = (address: string | null): string =>
  `/${(address ?? "").replace(/:\d+$/, "")}`;

/** Returns the fields of a member that consumer groups and share groups both report. */
export const memberFields = (broker: Services, member: DescribedMember) => ({
  memberId: member.memberId,
  memberEpoch: member.memberEpoch,
  clientId: member.clientId ?? "",
  clientHost: hostOf(member.clientHost),
  assignment: { topicPartitions: named(broker, member.partitions) },
});

/** Returns the fields of a consumer group or a share group, except its members. */
export const groupFields = (
  { assignor, epoch, groupId, state }: Described,
  { access }: KafkaCall,
  includeAuthorizedOperations: boolean,
) => ({
  errorCode: 0,
  groupId,
  groupState: stateOf(state),
  groupEpoch: epoch,
  assignmentEpoch: epoch,
  assignorName: assignor,
  authorizedOperations: authorizedOperations(
    access,
    { type: "group", name: groupId },
    includeAuthorizedOperations,
  ),
});

/** Returns the entry of a consumer group or a share group that cannot be described. */
export const failedGroup = (
  groupId: string,
  problem: { readonly errorCode: number; readonly errorMessage: string | null },
) => ({
  groupId,
  groupState: "",
  groupEpoch: 0,
  assignmentEpoch: 0,
  assignorName: "",
  members: [],
  ...problem,
});
