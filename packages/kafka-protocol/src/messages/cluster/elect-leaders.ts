// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, int8, int16, int32, string } from "../../types.js";

export const electLeaders = api({
  key: 43,
  versions: { min: 0, max: 2 },
  flexibleFrom: 2,
  request: struct({
    electionType: field(int8, "1+"),
    topicPartitions: array(struct({ topic: string, partitions: array(int32) })).orNull,
    timeoutMs: field(int32, "0+", 60000),
  }),
  response: struct({
    throttleTimeMs: field(int32, "0+", 0),
    errorCode: field(int16, "1+"),
    replicaElectionResults: array(
      struct({
        topic: string,
        partitionResult: array(
          struct({ partitionId: int32, errorCode: int16, errorMessage: string.orNull }),
        ),
      }),
    ),
  }),
});
