// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { bytes, int16, int64, string } from "../../types.js";

export const saslAuthenticate = api({
  key: 36,
  versions: { min: 0, max: 2 },
  flexibleFrom: 2,
  request: struct({ authBytes: bytes }),
  response: struct({
    errorCode: int16,
    errorMessage: string.orNull,
    authBytes: bytes,
    sessionLifetimeMs: field(int64, "1+", 0),
  }),
});
