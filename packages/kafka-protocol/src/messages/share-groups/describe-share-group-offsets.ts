// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, int16, int32, int64, string, uuid } from "../../types.js";

export const describeShareGroupOffsets = api({
  key: 90,
  versions: { min: 0, max: 1 },
  flexibleFrom: 0,
  request: struct({
    groups: array(
      struct({
        groupId: string,
        topics: array(struct({ topicName: string, partitions: array(int32) })).orNull,
      }),
    ),
  }),
  response: struct({
    throttleTimeMs: field(int32, "0+", 0),
    groups: array(
      struct({
        groupId: string,
        topics: array(
          struct({
            topicName: string,
            topicId: uuid,
            partitions: array(
              struct({
                partitionIndex: int32,
                startOffset: int64,
                leaderEpoch: int32,
                lag: field(int64, "1+", -1),
                errorCode: int16,
                errorMessage: field(string.orNull, "0+", null),
              }),
            ),
          }),
        ),
        errorCode: int16,
        errorMessage: field(string.orNull, "0+", null),
      }),
    ),
  }),
});
