// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, bool, int16, int32, string } from "../../types.js";

export const alterPartitionReassignments = api({
  key: 45,
  versions: { min: 0, max: 1 },
  flexibleFrom: 0,
  request: struct({
    timeoutMs: field(int32, "0+", 60000),
    allowReplicationFactorChange: field(bool, "1+", true),
    topics: array(
      struct({
        name: string,
        partitions: array(
          struct({ partitionIndex: int32, replicas: field(array(int32).orNull, "0+", null) }),
        ),
      }),
    ),
  }),
  response: struct({
    throttleTimeMs: field(int32, "0+", 0),
    allowReplicationFactorChange: field(bool, "1+", true),
    errorCode: int16,
    errorMessage: string.orNull,
    responses: array(
      struct({
        name: string,
        partitions: array(
          struct({ partitionIndex: int32, errorCode: int16, errorMessage: string.orNull }),
        ),
      }),
    ),
  }),
});
