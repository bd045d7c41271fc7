// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, int16, int32, int64, string } from "../../types.js";

export const describeProducers = api({
  key: 61,
  versions: { min: 0, max: 0 },
  flexibleFrom: 0,
  request: struct({ topics: array(struct({ name: string, partitionIndexes: array(int32) })) }),
  response: struct({
    throttleTimeMs: field(int32, "0+", 0),
    topics: array(
      struct({
        name: string,
        partitions: array(
          struct({
            partitionIndex: int32,
            errorCode: int16,
            errorMessage: field(string.orNull, "0+", null),
            activeProducers: array(
              struct({
                producerId: int64,
                producerEpoch: int32,
                lastSequence: field(int32, "0+", -1),
                lastTimestamp: field(int64, "0+", -1),
                coordinatorEpoch: int32,
                currentTxnStartOffset: field(int64, "0+", -1),
              }),
            ),
          }),
        ),
      }),
    ),
  }),
});
