// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, int16, int32, string } from "../../types.js";

export const alterReplicaLogDirs = api({
  key: 34,
  versions: { min: 1, max: 2 },
  flexibleFrom: 2,
  request: struct({
    dirs: array(
      struct({ path: string, topics: array(struct({ name: string, partitions: array(int32) })) }),
    ),
  }),
  response: struct({
    throttleTimeMs: field(int32, "0+", 0),
    results: array(
      struct({
        topicName: string,
        partitions: array(struct({ partitionIndex: int32, errorCode: int16 })),
      }),
    ),
  }),
});
