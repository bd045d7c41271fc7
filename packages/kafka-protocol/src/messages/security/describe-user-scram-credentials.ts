// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, int8, int16, int32, string } from "../../types.js";

export const describeUserScramCredentials = api({
  key: 50,
  versions: { min: 0, max: 0 },
  flexibleFrom: 0,
  request: struct({ users: array(struct({ name: string })).orNull }),
  response: struct({
    throttleTimeMs: field(int32, "0+", 0),
    errorCode: int16,
    errorMessage: string.orNull,
    results: array(
      struct({
        user: string,
        errorCode: int16,
        errorMessage: string.orNull,
        credentialInfos: array(struct({ mechanism: int8, iterations: int32 })),
      }),
    ),
  }),
});
