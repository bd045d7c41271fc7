// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { bool, int16, int32, int64, string } from "../../types.js";

export const endTxn = api({
  key: 26,
  versions: { min: 0, max: 5 },
  flexibleFrom: 3,
  request: struct({
    transactionalId: string,
    producerId: int64,
    producerEpoch: int16,
    committed: bool,
  }),
  response: struct({
    throttleTimeMs: field(int32, "0+", 0),
    errorCode: int16,
    producerId: field(int64, "5+", -1),
    producerEpoch: field(int16, "5+", -1),
  }),
});
