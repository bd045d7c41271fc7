// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, int8, int16, int32, int64, string } from "../../types.js";

export const listOffsets = api({
  key: 2,
  versions: { min: 1, max: 11 },
  flexibleFrom: 6,
  request: struct({
    replicaId: int32,
    isolationLevel: field(int8, "2+"),
    topics: array(
      struct({
        name: string,
        partitions: array(
          struct({
            partitionIndex: int32,
            currentLeaderEpoch: field(int32, "4+", -1),
            timestamp: int64,
          }),
        ),
      }),
    ),
    timeoutMs: field(int32, "10+"),
  }),
  response: struct({
    throttleTimeMs: field(int32, "2+", 0),
    topics: array(
      struct({
        name: string,
        partitions: array(
          struct({
            partitionIndex: int32,
            errorCode: int16,
            timestamp: field(int64, "1+", -1),
            offset: field(int64, "1+", -1),
            leaderEpoch: field(int32, "4+", -1),
          }),
        ),
      }),
    ),
  }),
});
