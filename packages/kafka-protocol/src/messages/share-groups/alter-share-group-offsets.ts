// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, int16, int32, int64, string, uuid } from "../../types.js";

export const alterShareGroupOffsets = api({
  key: 91,
  versions: { min: 0, max: 0 },
  flexibleFrom: 0,
  request: struct({
    groupId: string,
    topics: array(
      struct({
        topicName: string,
        partitions: array(struct({ partitionIndex: int32, startOffset: int64 })),
      }),
    ),
  }),
  response: struct({
    throttleTimeMs: field(int32, "0+", 0),
    errorCode: int16,
    errorMessage: field(string.orNull, "0+", null),
    responses: array(
      struct({
        topicName: string,
        topicId: uuid,
        partitions: array(
          struct({
            partitionIndex: int32,
            errorCode: int16,
            errorMessage: field(string.orNull, "0+", null),
          }),
        ),
      }),
    ),
  }),
});
