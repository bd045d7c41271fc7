// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, bool, float64, int8, int16, int32, string } from "../../types.js";

export const describeClientQuotas = api({
  key: 48,
  versions: { min: 0, max: 1 },
  flexibleFrom: 1,
  request: struct({
    components: array(struct({ entityType: string, matchType: int8, match: string.orNull })),
    strict: bool,
  }),
  response: struct({
    throttleTimeMs: field(int32, "0+", 0),
    errorCode: int16,
    errorMessage: string.orNull,
    entries: array(
      struct({
        entity: array(struct({ entityType: string, entityName: string.orNull })),
        values: array(struct({ key: string, value: float64 })),
      }),
    ).orNull,
  }),
});
