// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, int16, int32, int64, string } from "../../types.js";

export const txnOffsetCommit = api({
  key: 28,
  versions: { min: 0, max: 5 },
  flexibleFrom: 3,
  request: struct({
    transactionalId: string,
    groupId: string,
    producerId: int64,
    producerEpoch: int16,
    generationIdOrMemberEpoch: field(int32, "3+", -1),
    memberId: field(string, "3+", ""),
    groupInstanceId: field(string.orNull, "3+", null),
    topics: array(
      struct({
        name: string,
        partitions: array(
          struct({
            partitionIndex: int32,
            committedOffset: int64,
            committedLeaderEpoch: field(int32, "2+", -1),
            committedMetadata: string.orNull,
          }),
        ),
      }),
    ),
  }),
  response: struct({
    throttleTimeMs: field(int32, "0+", 0),
    topics: array(
      struct({
        name: string,
        partitions: array(struct({ partitionIndex: int32, errorCode: int16 })),
      }),
    ),
  }),
});
