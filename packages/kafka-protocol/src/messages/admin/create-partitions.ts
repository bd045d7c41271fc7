// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, bool, int16, int32, string } from "../../types.js";

export const createPartitions = api({
  key: 37,
  versions: { min: 0, max: 3 },
  flexibleFrom: 2,
  request: struct({
    topics: array(
      struct({
        name: string,
        count: int32,
        assignments: array(struct({ brokerIds: array(int32) })).orNull,
      }),
    ),
    timeoutMs: int32,
    validateOnly: bool,
  }),
  response: struct({
    throttleTimeMs: field(int32, "0+", 0),
    results: array(
      struct({ name: string, errorCode: int16, errorMessage: field(string.orNull, "0+", null) }),
    ),
  }),
});
