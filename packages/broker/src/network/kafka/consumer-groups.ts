// Groups whose partitions the coordinator assigns (KIP-848). Millrace's own members are of the same kind: the two may meet in
// one group.

import type { RequestOf } from "@millrace/kafka-protocol";
import type { TopicId } from "@millrace/protocol";
import { randomUuid } from "@millrace/runtime";
import type { BrokerServices } from "../../broker-services.js";
import { connectionOf } from "../../handlers/groups.js";
import type { KafkaHandler } from "./handler.js";
import { subscriptionAfter } from "./subscriptions.js";

type Heartbeat = RequestOf<"consumerGroupHeartbeat">;

const JOINS = 0;
const LEAVES = -1;
const LEAVES_FOR_A_MOMENT = -2;
/** A member that has no partitions, or has yet to give up or take over some, asks again soon. */
const UNSETTLED_INTERVAL_MS = 500;

async function leave(broker: BrokerServices, request: Heartbeat): Promise<void> {
  const { groupId, instanceId, memberEpoch, memberId } = request;
  await broker.groups.of(groupId).leave({
    groupId,
    members: [{ memberId, instanceId }],
    isRestarting: memberEpoch === LEAVES_FOR_A_MOMENT,
  });
}

interface Partitions {
  readonly topicId: TopicId;
  readonly partitions: readonly number[];
}

/** One entry a topic, whatever epochs its partitions have. */
function byTopic(entries: readonly Partitions[]): Partitions[] {
  const topics = new Map<TopicId, number[]>();
  for (const { topicId, partitions } of entries) {
    topics.set(topicId, [...(topics.get(topicId) ?? []), ...partitions]);
  }
  return [...topics].map(([topicId, partitions]) => ({ topicId, partitions }));
}

const countOf = (entries: readonly Partitions[]): number =>
  entries.reduce((sum, { partitions }) => sum + partitions.length, 0);

export const consumerGroupHeartbeat: KafkaHandler<"consumerGroupHeartbeat"> = {
  async serve(broker, request, call) {
    const { groupId, memberEpoch, topicPartitions } = request;
    const intervalMs = broker.config["group.consumer.heartbeat.interval.ms"];
    if (memberEpoch === LEAVES || memberEpoch === LEAVES_FOR_A_MOMENT) {
      await leave(broker, request);
      return { errorCode: 0, memberId: request.memberId, memberEpoch, heartbeatIntervalMs: 0 };
    }
    // Members of version 0 are given their id.
    const memberId = request.memberId || randomUuid(broker.runtime.random);
    const subscription = await subscriptionAfter(broker, { ...request, memberId }, call);
    const answer = await broker.groups.of(groupId).heartbeat(
      {
        groupId,
        memberId,
        memberEpoch,
        partitions: memberEpoch === JOINS ? [] : topicPartitions,
        maxWaitMs: 0,
        ...subscription,
      },
      connectionOf(call),
    );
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
