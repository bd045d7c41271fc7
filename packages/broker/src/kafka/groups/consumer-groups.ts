// Groups whose partitions the coordinator assigns (KIP-848). Millrace's own members are of the same
// kind: the two may meet in one group.

import type { RequestOf } from "@millrace/kafka-protocol";
import { isMillraceError, MillraceError, type TopicId } from "@millrace/protocol";
import { randomUuid } from "@millrace/runtime";
import type { Needs } from "../../broker-services.js";
import { connectionOf } from "../../handlers/groups/groups.js";
import { groupResource, topicResource } from "../../requests/authorization.js";
import type { KafkaOperation } from "../translation/handler.js";
import { subscriptionAfter } from "./subscriptions.js";

type Services = Needs<"config" | "controller" | "groups" | "runtime">;

type Heartbeat = RequestOf<"consumerGroupHeartbeat">;

const JOINS = 0;
const LEAVES = -1;
const LEAVES_FOR_A_MOMENT = -2;
/** A member that has no partitions, or has yet to give up or take over some, asks again soon. */
const UNSETTLED_INTERVAL_MS = 500;

async function leave(broker: Services, request: Heartbeat): Promise<void> {
  const { groupId, instanceId, memberEpoch, memberId } = request;
  await broker.groups.of(groupId).leave({
    groupId,
    members: [{ memberId, instanceId }],
    isRestarting: memberEpoch === LEAVES_FOR_A_MOMENT,
  });
}

/** @throws MillraceError `FENCED_INSTANCE_ID` if another member has the request's instance id */
function refuseTakenInstance(broker: Services, request: Heartbeat): void {
  const { groupId, instanceId, memberId } = request;
  const owner = broker.groups.of(groupId).memberWithInstance(groupId, instanceId);
  if (owner !== undefined && owner !== memberId) {
    throw new MillraceError("FENCED_INSTANCE_ID", `${owner} has the instance id ${instanceId} now`);
  }
}

interface Partitions {
  readonly topicId: TopicId;
  readonly partitions: readonly number[];
}

/** One entry a topic, whatever epochs its partitions have. */
const byTopic = (entries: readonly Partitions[]): Partitions[] =>
  [...Map.groupBy(entries, ({ topicId }) => topicId)].map(([topicId, own]) => ({
    topicId,
    partitions: own.flatMap(({ partitions }) => partitions),
  }));

const countOf = (entries: readonly Partitions[]): number =>
  entries.reduce((sum, { partitions }) => sum + partitions.length, 0);

export const consumerGroupHeartbeat: KafkaOperation<"consumerGroupHeartbeat", Services> = {
  authorize: {
    group: "read",
    topic: "read",
    whole: ({ groupId, subscribedTopicNames }) => [
      groupResource(groupId),
      ...(subscribedTopicNames ?? []).map(topicResource),
    ],
  },
  audit: "none",
  quota: "exempt",
  async handle(broker, request, call) {
    const { groupId, memberEpoch, topicPartitions } = request;
    const intervalMs = broker.config["group.consumer.heartbeat.interval.ms"];
    if (groupId === "") {
      throw new MillraceError("INVALID_REQUEST", "a group.id has at least one character");
    }
    if (memberEpoch !== JOINS) {
      refuseTakenInstance(broker, request);
    }
    if (memberEpoch === LEAVES || memberEpoch === LEAVES_FOR_A_MOMENT) {
      await leave(broker, request);
      return { errorCode: 0, memberId: request.memberId, memberEpoch, heartbeatIntervalMs: 0 };
    }
    // Members of version 0 are given their id.
    const memberId = request.memberId || randomUuid(broker.runtime.random);
    const subscription = await subscriptionAfter(broker, { ...request, memberId }, call);
    const coordinator = broker.groups.of(groupId);
    const answer = await coordinator
      .heartbeat(
        {
          groupId,
          memberId,
          memberEpoch,
          partitions: memberEpoch === JOINS ? [] : topicPartitions,
          maxWaitMs: 0,
          ...subscription,
        },
        connectionOf(call),
      )
      .catch((error: unknown) => {
        // The native protocol has one code for an unknown member and for an epoch that it never
        // had.
        const isUnknown = isMillraceError(error) && error.code === "UNKNOWN_MEMBER_ID";
        throw isUnknown && coordinator.subscriptionOf({ groupId, memberId }) !== undefined
          ? new MillraceError("FENCED_MEMBER_EPOCH", `${memberId} has an earlier epoch; join again`)
          : error;
      });
    const assignedCount = countOf(answer.partitions);
    const hasAll =
      topicPartitions === null
        ? memberEpoch === answer.memberEpoch
        : countOf(topicPartitions) === assignedCount;
    const isSettled = assignedCount > 0 && hasAll;
    return {
      errorCode: 0,
      memberId,
      memberEpoch: answer.memberEpoch,
      heartbeatIntervalMs: isSettled ? intervalMs : Math.min(intervalMs, UNSETTLED_INTERVAL_MS),
      assignment: { topicPartitions: byTopic(answer.partitions) },
    };
  },
  refuse: ({ memberEpoch, memberId }, problem) => ({
    ...problem,
    memberId,
    memberEpoch,
    heartbeatIntervalMs: 0,
  }),
};
