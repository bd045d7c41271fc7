// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, int16, int32, string, uuid } from "../../types.js";

export const consumerGroupHeartbeat = api({
  key: 68,
  versions: { min: 0, max: 1 },
  flexibleFrom: 0,
  request: struct({
    groupId: string,
    memberId: string,
    memberEpoch: int32,
    instanceId: field(string.orNull, "0+", null),
    rackId: field(string.orNull, "0+", null),
    rebalanceTimeoutMs: field(int32, "0+", -1),
    subscribedTopicNames: field(array(string).orNull, "0+", null),
    subscribedTopicRegex: field(string.orNull, "1+", null),
    serverAssignor: field(string.orNull, "0+", null),
    topicPartitions: field(
      array(struct({ topicId: uuid, partitions: array(int32) })).orNull,
      "0+",
      null,
    ),
  }),
  response: struct({
    throttleTimeMs: field(int32, "0+", 0),
    errorCode: int16,
    errorMessage: field(string.orNull, "0+", null),
    memberId: field(string.orNull, "0+", null),
    memberEpoch: int32,
    heartbeatIntervalMs: int32,
    assignment: field(
      struct({ topicPartitions: array(struct({ topicId: uuid, partitions: array(int32) })) })
        .orNull,
      "0+",
      null,
    ),
  }),
});
