// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, int8, int16, int32, string } from "../../types.js";

export const listConfigResources = api({
  key: 74,
  versions: { min: 0, max: 1 },
  flexibleFrom: 0,
  request: struct({ resourceTypes: field(array(int8), "1+") }),
  response: struct({
    throttleTimeMs: field(int32, "0+", 0),
    errorCode: int16,
    configResources: array(struct({ resourceName: string, resourceType: field(int8, "1+", 16) })),
  }),
});
