// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, int16, int32, int64, string } from "../../types.js";

export const offsetForLeaderEpoch = api({
  key: 23,
  versions: { min: 2, max: 4 },
  flexibleFrom: 4,
  request: struct({
    replicaId: field(int32, "3+", -2),
    topics: array(
      struct({
        topic: string,
        partitions: array(
          struct({
            partition: int32,
            currentLeaderEpoch: field(int32, "2+", -1),
            leaderEpoch: int32,
          }),
        ),
      }),
    ),
  }),
  response: struct({
    throttleTimeMs: field(int32, "2+", 0),
    topics: array(
      struct({
        topic: string,
        partitions: array(
          struct({
            errorCode: int16,
            partition: int32,
            leaderEpoch: field(int32, "1+", -1),
            endOffset: field(int64, "0+", -1),
          }),
        ),
      }),
    ),
  }),
});
