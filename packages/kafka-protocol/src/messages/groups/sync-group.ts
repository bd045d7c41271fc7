// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, bytes, int16, int32, string } from "../../types.js";

export const syncGroup = api({
  key: 14,
  versions: { min: 0, max: 5 },
  flexibleFrom: 4,
  request: struct({
    groupId: string,
    generationId: int32,
    memberId: string,
    groupInstanceId: field(string.orNull, "3+", null),
    protocolType: field(string.orNull, "5+", null),
    protocolName: field(string.orNull, "5+", null),
    assignments: array(struct({ memberId: string, assignment: bytes })),
  }),
  response: struct({
    throttleTimeMs: field(int32, "1+", 0),
    errorCode: int16,
    protocolType: field(string.orNull, "5+", null),
    protocolName: field(string.orNull, "5+", null),
    assignment: bytes,
  }),
});
