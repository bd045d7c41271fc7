// The members of share groups (KIP-932). Millrace's own queue workers are of the same kind, so the
// two may meet in one group.

import { errorCode, isMillraceError, MillraceError } from "@millrace/protocol";
import {
  describeAll,
  failedGroup,
  groupFields,
  memberFields,
} from "../../../../kafka/groups/group-descriptions.js";
import { legalNames } from "../../../../kafka/groups/subscriptions.js";
import { kafkaCode } from "../../../../kafka/translation/errors.js";
import type { KafkaOperation } from "../../../../kafka/translation/handler.js";
import { validate } from "../../../../kafka/translation/native.js";
import { groupResource, topicResource } from "../../../../requests/authorization.js";
import { byItself } from "../../../../requests/division.js";
import type { QueueBroker } from "../../services.js";
import { kafkaDefaults, QueueSettings } from "../../settings/queue-settings.js";
import { shareHeartbeat } from "../workers/member-requests.js";

const JOINS = 0;
const LEAVES = -1;
/** A member without partitions asks again soon, because its topic may be about to appear. */
const UNASSIGNED_INTERVAL_MS = 500;

const unusedSettings = {
  pattern: null,
  instanceId: null,
  assignor: null,
  sessionTimeoutMs: 0,
  rebalanceTimeoutMs: 0,
};

export const shareGroupHeartbeat: KafkaOperation<"shareGroupHeartbeat", QueueBroker> = {
  authorize: {
    group: "read",
    topic: "describe",
    whole: ({ groupId, subscribedTopicNames }) => [
      groupResource(groupId),
      ...(subscribedTopicNames ?? []).map(topicResource),
    ],
  },
  audit: "none",
  quota: "exempt",
  async handle(broker, { groupId, memberEpoch, memberId, subscribedTopicNames: topics }, call) {
    if (groupId === "" || memberId === "") {
      throw new MillraceError("INVALID_REQUEST", "a group id and a member id cannot be empty");
    }
    if (memberEpoch === LEAVES) {
      const members = [{ memberId, instanceId: null }];
      await broker.groups.of(groupId).leave({ groupId, members, isRestarting: false });
      return { errorCode: 0, memberId, memberEpoch, heartbeatIntervalMs: 0 };
    }
    if (memberEpoch === JOINS && !topics?.length) {
      throw new MillraceError("INVALID_REQUEST", "a joining member must name its topics");
    }
    const settings = topics && { topics: legalNames(topics), ...unusedSettings };
    const request = { groupId, memberId, memberEpoch, maxWaitMs: 0, settings };
    validate("queueHeartbeat", { ...request, ...kafkaDefaults });
    // Kafka's clients know no expiry.
    const heartbeat = { ...request, share: kafkaDefaults, keepsExpired: true };
    const response = await shareHeartbeat(broker, heartbeat, call).catch((error: unknown) => {
      throw isMillraceError(error) && error.code === "INCONSISTENT_GROUP_PROTOCOL"
        ? new MillraceError("GROUP_ID_NOT_FOUND", error.reason)
        : error;
    });
    const intervalMs = new QueueSettings(groupId, broker).heartbeatIntervalMs;
    const { partitions: topicPartitions } = response;
    return {
      errorCode: 0,
      memberId,
      memberEpoch: response.memberEpoch,
      heartbeatIntervalMs:
        topicPartitions.length > 0 ? intervalMs : Math.min(intervalMs, UNASSIGNED_INTERVAL_MS),
      assignment: { topicPartitions },
    };
  },
  refuse: (_, problem) => ({ ...problem, memberEpoch: 0, heartbeatIntervalMs: 0 }),
};

export const shareGroupDescribe: KafkaOperation<"shareGroupDescribe", QueueBroker> = {
  authorize: {
    group: "describe",
    entries: [{ list: "groupIds", answers: "groups", resource: groupResource }],
  },
  audit: "none",
  quota: "time",
  sliced: { lists: [{ list: "groupIds", answers: "groups", nameOf: byItself }] },
  async handle(broker, { groupIds, includeAuthorizedOperations }, call) {
    const groups = await describeAll(broker, groupIds, call, (group) => {
      const { errorMessage, groupId } = group;
      if (group.errorCode !== 0) {
        return failedGroup(groupId, { errorCode: kafkaCode(group.errorCode), errorMessage });
      }
      if (group.type !== "share") {
        return failedGroup(groupId, {
          errorCode: errorCode("GROUP_ID_NOT_FOUND"),
          errorMessage: `${groupId} is not a share group`,
        });
      }
      return {
        ...groupFields(group, call, includeAuthorizedOperations),
        members: group.members.map((member) => ({
          ...memberFields(broker, member),
          subscribedTopicNames: member.settings.topics,
        })),
      };
    });
    return { groups };
  },
  refuse: ({ groupIds }, problem) => ({
    groups: groupIds.map((groupId) => failedGroup(groupId, problem)),
  }),
};
