// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, bytes, int8, int16, int32, string } from "../../types.js";

export const alterUserScramCredentials = api({
  key: 51,
  versions: { min: 0, max: 0 },
  flexibleFrom: 0,
  request: struct({
    deletions: array(struct({ name: string, mechanism: int8 })),
    upsertions: array(
      struct({
        name: string,
        mechanism: int8,
        iterations: int32,
        salt: bytes,
        saltedPassword: bytes,
      }),
    ),
  }),
  response: struct({
    throttleTimeMs: field(int32, "0+", 0),
    results: array(struct({ user: string, errorCode: int16, errorMessage: string.orNull })),
  }),
});
