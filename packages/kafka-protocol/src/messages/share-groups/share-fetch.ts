// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, bool, int8, int16, int32, int64, records, string, uuid } from "../../types.js";

export const shareFetch = api({
  key: 78,
  versions: { min: 1, max: 2 },
  flexibleFrom: 0,
  request: struct({
    groupId: field(string.orNull, "0+", null),
    memberId: string.orNull,
    shareSessionEpoch: int32,
    maxWaitMs: int32,
    minBytes: int32,
    maxBytes: field(int32, "0+", 2147483647),
    maxRecords: int32,
    batchSize: int32,
    shareAcquireMode: field(int8, "2+", 0),
    isRenewAck: field(bool, "2+", false),
    topics: array(
      struct({
        topicId: uuid,
        partitions: array(
          struct({
            partitionIndex: int32,
            acknowledgementBatches: array(
              struct({ firstOffset: int64, lastOffset: int64, acknowledgeTypes: array(int8) }),
            ),
          }),
        ),
      }),
    ),
    forgottenTopicsData: array(struct({ topicId: uuid, partitions: array(int32) })),
  }),
  response: struct({
    throttleTimeMs: field(int32, "0+", 0),
    errorCode: int16,
    errorMessage: field(string.orNull, "0+", null),
    acquisitionLockTimeoutMs: int32,
    responses: array(
      struct({
        topicId: uuid,
        partitions: array(
          struct({
            partitionIndex: int32,
            errorCode: int16,
            errorMessage: field(string.orNull, "0+", null),
            acknowledgeErrorCode: int16,
            acknowledgeErrorMessage: field(string.orNull, "0+", null),
            currentLeader: struct({ leaderId: int32, leaderEpoch: int32 }),
            records: records,
            acquiredRecords: array(
              struct({ firstOffset: int64, lastOffset: int64, deliveryCount: int16 }),
            ),
          }),
        ),
      }),
    ),
    nodeEndpoints: array(
      struct({ nodeId: int32, host: string, port: int32, rack: field(string.orNull, "0+", null) }),
    ),
  }),
});
