// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, bool, int16, int32, string, uuid } from "../../types.js";

export const metadata = api({
  key: 3,
  versions: { min: 0, max: 13 },
  flexibleFrom: 9,
  request: struct({
    topics: array(struct({ topicId: field(uuid, "10+"), name: string.orNull })).orNull,
    allowAutoTopicCreation: field(bool, "4+", true),
    includeClusterAuthorizedOperations: field(bool, "8-10"),
    includeTopicAuthorizedOperations: field(bool, "8+"),
  }),
  response: struct({
    throttleTimeMs: field(int32, "3+", 0),
    brokers: array(
      struct({ nodeId: int32, host: string, port: int32, rack: field(string.orNull, "1+", null) }),
    ),
    clusterId: field(string.orNull, "2+", null),
    controllerId: field(int32, "1+", -1),
    topics: array(
      struct({
        errorCode: int16,
        name: string.orNull,
        topicId: field(uuid, "10+"),
        isInternal: field(bool, "1+", false),
        partitions: array(
          struct({
            errorCode: int16,
            partitionIndex: int32,
            leaderId: int32,
            leaderEpoch: field(int32, "7+", -1),
            replicaNodes: array(int32),
            isrNodes: array(int32),
            offlineReplicas: field(array(int32), "5+"),
          }),
        ),
        topicAuthorizedOperations: field(int32, "8+", -2147483648),
      }),
    ),
    clusterAuthorizedOperations: field(int32, "8-10", -2147483648),
    errorCode: field(int16, "13+"),
  }),
});
