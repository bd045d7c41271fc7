// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, int16, int32, string } from "../../types.js";

export const listGroups = api({
  key: 16,
  versions: { min: 0, max: 5 },
  flexibleFrom: 3,
  request: struct({
    statesFilter: field(array(string), "4+"),
    typesFilter: field(array(string), "5+"),
  }),
  response: struct({
    throttleTimeMs: field(int32, "1+", 0),
    errorCode: int16,
    groups: array(
      struct({
        groupId: string,
        protocolType: string,
        groupState: field(string, "4+"),
        groupType: field(string, "5+"),
      }),
    ),
  }),
});
