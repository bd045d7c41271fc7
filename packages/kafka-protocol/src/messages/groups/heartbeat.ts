// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { int16, int32, string } from "../../types.js";

export const heartbeat = api({
  key: 12,
  versions: { min: 0, max: 4 },
  flexibleFrom: 4,
  request: struct({
    groupId: string,
    generationId: int32,
    memberId: string,
    groupInstanceId: field(string.orNull, "3+", null),
  }),
  response: struct({ throttleTimeMs: field(int32, "1+", 0), errorCode: int16 }),
});
