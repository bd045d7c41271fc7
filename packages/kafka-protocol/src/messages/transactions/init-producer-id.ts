// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { int16, int32, int64, string } from "../../types.js";

export const initProducerId = api({
  key: 22,
  versions: { min: 0, max: 5 },
  flexibleFrom: 2,
  request: struct({
    transactionalId: string.orNull,
    transactionTimeoutMs: int32,
    producerId: field(int64, "3+", -1),
    producerEpoch: field(int16, "3+", -1),
  }),
  response: struct({
    throttleTimeMs: field(int32, "0+", 0),
    errorCode: int16,
    producerId: field(int64, "0+", -1),
    producerEpoch: int16,
  }),
});
