// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct, tagged } from "../../struct.js";
import { array, int8, int16, int32, int64, records, string, uuid } from "../../types.js";

export const fetch = api({
  key: 1,
  versions: { min: 4, max: 13 },
  flexibleFrom: 12,
  request: struct({
    clusterId: tagged(0, string.orNull, "12+", null),
    replicaId: field(int32, "0-14", -1),
    maxWaitMs: int32,
    minBytes: int32,
    maxBytes: field(int32, "3+", 2147483647),
    isolationLevel: field(int8, "4+", 0),
    sessionId: field(int32, "7+", 0),
    sessionEpoch: field(int32, "7+", -1),
    topics: array(
      struct({
        topic: field(string, "0-12"),
        topicId: field(uuid, "13+"),
        partitions: array(
          struct({
            partition: int32,
            currentLeaderEpoch: field(int32, "9+", -1),
            fetchOffset: int64,
            lastFetchedEpoch: field(int32, "12+", -1),
            logStartOffset: field(int64, "5+", -1),
            partitionMaxBytes: int32,
          }),
        ),
      }),
    ),
    forgottenTopicsData: field(
      array(
        struct({
          topic: field(string, "7-12"),
          topicId: field(uuid, "13+"),
          partitions: array(int32),
        }),
      ),
      "7+",
    ),
    rackId: field(string, "11+", ""),
  }),
  response: struct({
    throttleTimeMs: field(int32, "1+", 0),
    errorCode: field(int16, "7+"),
    sessionId: field(int32, "7+", 0),
    responses: array(
      struct({
        topic: field(string, "0-12"),
        topicId: field(uuid, "13+"),
        partitions: array(
          struct({
            partitionIndex: int32,
            errorCode: int16,
            highWatermark: int64,
            lastStableOffset: field(int64, "4+", -1),
            logStartOffset: field(int64, "5+", -1),
            divergingEpoch: tagged(
              0,
              struct({ epoch: field(int32, "12+", -1), endOffset: field(int64, "12+", -1) }),
              "12+",
            ),
            currentLeader: tagged(
              1,
              struct({ leaderId: field(int32, "12+", -1), leaderEpoch: field(int32, "12+", -1) }),
              "12+",
            ),
            snapshotId: tagged(
              2,
              struct({ endOffset: field(int64, "0+", -1), epoch: field(int32, "0+", -1) }),
              "12+",
            ),
            abortedTransactions: array(struct({ producerId: int64, firstOffset: int64 })).orNull,
            preferredReadReplica: field(int32, "11+", -1),
            records: records.orNull,
          }),
        ),
      }),
    ),
  }),
});
