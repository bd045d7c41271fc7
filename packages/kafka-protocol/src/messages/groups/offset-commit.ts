// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, int16, int32, int64, string } from "../../types.js";

export const offsetCommit = api({
  key: 8,
  versions: { min: 2, max: 9 },
  flexibleFrom: 8,
  request: struct({
    groupId: string,
    generationIdOrMemberEpoch: field(int32, "1+", -1),
    memberId: string,
    groupInstanceId: field(string.orNull, "7+", null),
    retentionTimeMs: field(int64, "2-4", -1),
    topics: array(
      struct({
        name: string,
        partitions: array(
          struct({
            partitionIndex: int32,
            committedOffset: int64,
            committedLeaderEpoch: field(int32, "6+", -1),
            committedMetadata: string.orNull,
          }),
        ),
      }),
    ),
  }),
  response: struct({
    throttleTimeMs: field(int32, "3+", 0),
    topics: array(
      struct({
        name: string,
        partitions: array(struct({ partitionIndex: int32, errorCode: int16 })),
      }),
    ),
  }),
});
