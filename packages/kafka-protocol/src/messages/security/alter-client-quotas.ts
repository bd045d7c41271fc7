// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, bool, float64, int16, int32, string } from "../../types.js";

export const alterClientQuotas = api({
  key: 49,
  versions: { min: 0, max: 1 },
  flexibleFrom: 1,
  request: struct({
    entries: array(
      struct({
        entity: array(struct({ entityType: string, entityName: string.orNull })),
        ops: array(struct({ key: string, value: float64, remove: bool })),
      }),
    ),
    validateOnly: bool,
  }),
  response: struct({
    throttleTimeMs: field(int32, "0+", 0),
    entries: array(
      struct({
        errorCode: int16,
        errorMessage: string.orNull,
        entity: array(struct({ entityType: string, entityName: string.orNull })),
      }),
    ),
  }),
});
