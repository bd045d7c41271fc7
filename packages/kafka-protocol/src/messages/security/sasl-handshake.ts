// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { struct } from "../../struct.js";
import { array, int16, string } from "../../types.js";

export const saslHandshake = api({
  key: 17,
  versions: { min: 0, max: 1 },
  flexibleFrom: Number.POSITIVE_INFINITY,
  request: struct({ mechanism: string }),
  response: struct({ errorCode: int16, mechanisms: array(string) }),
});
