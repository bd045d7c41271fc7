// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, int16, int32, string, uuid } from "../../types.js";

export const shareGroupHeartbeat = api({
  key: 76,
  versions: { min: 1, max: 1 },
  flexibleFrom: 0,
  request: struct({
    groupId: string,
    memberId: string,
    memberEpoch: int32,
    rackId: field(string.orNull, "0+", null),
    subscribedTopicNames: field(array(string).orNull, "0+", null),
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
