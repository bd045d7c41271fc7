// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, int8, int16, int32, string } from "../../types.js";

export const createAcls = api({
  key: 30,
  versions: { min: 1, max: 3 },
  flexibleFrom: 2,
  request: struct({
    creations: array(
      struct({
        resourceType: int8,
        resourceName: string,
        resourcePatternType: field(int8, "1+", 3),
        principal: string,
        host: string,
        operation: int8,
        permissionType: int8,
      }),
    ),
  }),
  response: struct({
    throttleTimeMs: field(int32, "0+", 0),
    results: array(struct({ errorCode: int16, errorMessage: string.orNull })),
  }),
});
