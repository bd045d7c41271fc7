// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, int16, int32, string } from "../../types.js";

export const deleteGroups = api({
  key: 42,
  versions: { min: 0, max: 2 },
  flexibleFrom: 2,
  request: struct({ groupsNames: array(string) }),
  response: struct({
    throttleTimeMs: field(int32, "0+", 0),
    results: array(struct({ groupId: string, errorCode: int16 })),
  }),
});
