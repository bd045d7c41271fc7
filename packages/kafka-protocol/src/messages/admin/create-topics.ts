// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct, tagged } from "../../struct.js";
import { array, bool, int8, int16, int32, string, uuid } from "../../types.js";

export const createTopics = api({
  key: 19,
  versions: { min: 2, max: 7 },
  flexibleFrom: 5,
  request: struct({
    topics: array(
      struct({
        name: string,
        numPartitions: int32,
        replicationFactor: int16,
        assignments: array(struct({ partitionIndex: int32, brokerIds: array(int32) })),
        configs: array(struct({ name: string, value: string.orNull })),
      }),
    ),
    timeoutMs: field(int32, "0+", 60000),
    validateOnly: field(bool, "1+", false),
  }),
  response: struct({
    throttleTimeMs: field(int32, "2+", 0),
    topics: array(
      struct({
        name: string,
        topicId: field(uuid, "7+"),
        errorCode: int16,
        errorMessage: string.orNull,
        topicConfigErrorCode: tagged(0, int16, "5+"),
        numPartitions: field(int32, "5+", -1),
        replicationFactor: field(int16, "5+", -1),
        configs: field(
          array(
            struct({
              name: string,
              value: string.orNull,
              readOnly: bool,
              configSource: field(int8, "5+", -1),
              isSensitive: bool,
            }),
          ).orNull,
          "5+",
        ),
      }),
    ),
  }),
});
