// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, int16, int32, int64, string, uint16, uuid } from "../../types.js";

export const describeQuorum = api({
  key: 55,
  versions: { min: 0, max: 2 },
  flexibleFrom: 0,
  request: struct({
    topics: array(
      struct({ topicName: string, partitions: array(struct({ partitionIndex: int32 })) }),
    ),
  }),
  response: struct({
    errorCode: int16,
    errorMessage: field(string.orNull, "2+"),
    topics: array(
      struct({
        topicName: string,
        partitions: array(
          struct({
            partitionIndex: int32,
            errorCode: int16,
            errorMessage: field(string.orNull, "2+"),
            leaderId: int32,
            leaderEpoch: int32,
            highWatermark: int64,
            currentVoters: array(
              struct({
                replicaId: int32,
                replicaDirectoryId: field(uuid, "2+"),
                logEndOffset: int64,
                lastFetchTimestamp: field(int64, "1+", -1),
                lastCaughtUpTimestamp: field(int64, "1+", -1),
              }),
            ),
            observers: array(
              struct({
                replicaId: int32,
                replicaDirectoryId: field(uuid, "2+"),
                logEndOffset: int64,
                lastFetchTimestamp: field(int64, "1+", -1),
                lastCaughtUpTimestamp: field(int64, "1+", -1),
              }),
            ),
          }),
        ),
      }),
    ),
    nodes: field(
      array(
        struct({
          nodeId: int32,
          listeners: array(struct({ name: string, host: string, port: uint16 })),
        }),
      ),
      "2+",
    ),
  }),
});
