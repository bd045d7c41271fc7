// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, bool, int8, int16, int32, string } from "../../types.js";

export const alterConfigs = api({
  key: 33,
  versions: { min: 0, max: 2 },
  flexibleFrom: 2,
  request: struct({
    resources: array(
      struct({
        resourceType: int8,
        resourceName: string,
        configs: array(struct({ name: string, value: string.orNull })),
      }),
    ),
    validateOnly: bool,
  }),
  response: struct({
    throttleTimeMs: field(int32, "0+", 0),
    responses: array(
      struct({
        errorCode: int16,
        errorMessage: string.orNull,
        resourceType: int8,
        resourceName: string,
      }),
    ),
  }),
});
