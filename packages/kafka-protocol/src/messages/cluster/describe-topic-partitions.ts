// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, bool, int16, int32, string, uuid } from "../../types.js";

export const describeTopicPartitions = api({
  key: 75,
  versions: { min: 0, max: 0 },
  flexibleFrom: 0,
  request: struct({
    topics: array(struct({ name: string })),
    responsePartitionLimit: field(int32, "0+", 2000),
    cursor: field(struct({ topicName: string, partitionIndex: int32 }).orNull, "0+", null),
  }),
  response: struct({
    throttleTimeMs: field(int32, "0+", 0),
    topics: array(
      struct({
        errorCode: int16,
        name: string.orNull,
        topicId: uuid,
        isInternal: field(bool, "0+", false),
        partitions: array(
          struct({
            errorCode: int16,
            partitionIndex: int32,
            leaderId: int32,
            leaderEpoch: field(int32, "0+", -1),
            replicaNodes: array(int32),
            isrNodes: array(int32),
            eligibleLeaderReplicas: field(array(int32).orNull, "0+", null),
            lastKnownElr: field(array(int32).orNull, "0+", null),
            offlineReplicas: array(int32),
          }),
        ),
        topicAuthorizedOperations: field(int32, "0+", -2147483648),
      }),
    ),
    nextCursor: field(struct({ topicName: string, partitionIndex: int32 }).orNull, "0+", null),
  }),
});
