// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, int16, int32, string } from "../../types.js";

export const leaveGroup = api({
  key: 13,
  versions: { min: 0, max: 5 },
  flexibleFrom: 4,
  request: struct({
    groupId: string,
    memberId: field(string, "0-2"),
    members: field(
      array(
        struct({
          memberId: string,
          groupInstanceId: field(string.orNull, "3+", null),
          reason: field(string.orNull, "5+", null),
        }),
      ),
      "3+",
    ),
  }),
  response: struct({
    throttleTimeMs: field(int32, "1+", 0),
    errorCode: int16,
    members: field(
      array(struct({ memberId: string, groupInstanceId: string.orNull, errorCode: int16 })),
      "3+",
    ),
  }),
});
