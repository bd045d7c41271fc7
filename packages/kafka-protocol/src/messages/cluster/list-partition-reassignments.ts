// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, int16, int32, string } from "../../types.js";

export const listPartitionReassignments = api({
  key: 46,
  versions: { min: 0, max: 0 },
  flexibleFrom: 0,
  request: struct({
    timeoutMs: field(int32, "0+", 60000),
    topics: field(
      array(struct({ name: string, partitionIndexes: array(int32) })).orNull,
      "0+",
      null,
    ),
  }),
  response: struct({
    throttleTimeMs: field(int32, "0+", 0),
    errorCode: int16,
    errorMessage: string.orNull,
    topics: array(
      struct({
        name: string,
        partitions: array(
          struct({
            partitionIndex: int32,
            replicas: array(int32),
            addingReplicas: array(int32),
            removingReplicas: array(int32),
          }),
        ),
      }),
    ),
  }),
});
