// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, bool, bytes, int16, int32, string } from "../../types.js";

export const joinGroup = api({
  key: 11,
  versions: { min: 0, max: 9 },
  flexibleFrom: 6,
  request: struct({
    groupId: string,
    sessionTimeoutMs: int32,
    rebalanceTimeoutMs: field(int32, "1+", -1),
    memberId: string,
    groupInstanceId: field(string.orNull, "5+", null),
    protocolType: string,
    protocols: array(struct({ name: string, metadata: bytes })),
    reason: field(string.orNull, "8+", null),
  }),
  response: struct({
    throttleTimeMs: field(int32, "2+", 0),
    errorCode: int16,
    generationId: field(int32, "0+", -1),
    protocolType: field(string.orNull, "7+", null),
    protocolName: string.orNull,
    leader: string,
    skipAssignment: field(bool, "9+", false),
    memberId: string,
    members: array(
      struct({
        memberId: string,
        groupInstanceId: field(string.orNull, "5+", null),
        metadata: bytes,
      }),
    ),
  }),
});
