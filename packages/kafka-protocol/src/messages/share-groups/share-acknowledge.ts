// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, bool, int8, int16, int32, int64, string, uuid } from "../../types.js";

export const shareAcknowledge = api({
  key: 79,
  versions: { min: 1, max: 2 },
  flexibleFrom: 0,
  request: struct({
    groupId: field(string.orNull, "0+", null),
    memberId: string.orNull,
    shareSessionEpoch: int32,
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
  }),
  response: struct({
    throttleTimeMs: field(int32, "0+", 0),
    errorCode: int16,
    errorMessage: field(string.orNull, "0+", null),
    acquisitionLockTimeoutMs: field(int32, "2+"),
    responses: array(
      struct({
        topicId: uuid,
        partitions: array(
          struct({
            partitionIndex: int32,
            errorCode: int16,
            errorMessage: field(string.orNull, "0+", null),
            currentLeader: struct({ leaderId: int32, leaderEpoch: int32 }),
          }),
        ),
      }),
    ),
    nodeEndpoints: array(
      struct({ nodeId: int32, host: string, port: int32, rack: field(string.orNull, "0+", null) }),
    ),
  }),
});
