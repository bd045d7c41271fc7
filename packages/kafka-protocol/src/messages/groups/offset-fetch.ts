// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, bool, int16, int32, int64, string } from "../../types.js";

export const offsetFetch = api({
  key: 9,
  versions: { min: 1, max: 9 },
  flexibleFrom: 6,
  request: struct({
    groupId: field(string, "0-7"),
    topics: field(array(struct({ name: string, partitionIndexes: array(int32) })).orNull, "0-7"),
    groups: field(
      array(
        struct({
          groupId: string,
          memberId: field(string.orNull, "9+", null),
          memberEpoch: field(int32, "9+", -1),
          topics: array(struct({ name: string, partitionIndexes: array(int32) })).orNull,
        }),
      ),
      "8+",
    ),
    requireStable: field(bool, "7+", false),
  }),
  response: struct({
    throttleTimeMs: field(int32, "3+", 0),
    topics: field(
      array(
        struct({
          name: string,
          partitions: array(
            struct({
              partitionIndex: int32,
              committedOffset: int64,
              committedLeaderEpoch: field(int32, "5-7", -1),
              metadata: string.orNull,
              errorCode: int16,
            }),
          ),
        }),
      ),
      "0-7",
    ),
    errorCode: field(int16, "2-7", 0),
    groups: field(
      array(
        struct({
          groupId: string,
          topics: array(
            struct({
              name: string,
              partitions: array(
                struct({
                  partitionIndex: int32,
                  committedOffset: int64,
                  committedLeaderEpoch: field(int32, "8+", -1),
                  metadata: string.orNull,
                  errorCode: int16,
                }),
              ),
            }),
          ),
          errorCode: field(int16, "8+", 0),
        }),
      ),
      "8+",
    ),
  }),
});
