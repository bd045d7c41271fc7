// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { int16, int32, int64, string } from "../../types.js";

export const addOffsetsToTxn = api({
  key: 25,
  versions: { min: 0, max: 4 },
  flexibleFrom: 3,
  request: struct({
    transactionalId: string,
    producerId: int64,
    producerEpoch: int16,
    groupId: string,
  }),
  response: struct({ throttleTimeMs: field(int32, "0+", 0), errorCode: int16 }),
});
