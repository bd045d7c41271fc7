// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, bool, int16, int32, int64, string } from "../../types.js";

export const describeLogDirs = api({
  key: 35,
  versions: { min: 1, max: 4 },
  flexibleFrom: 2,
  request: struct({ topics: array(struct({ topic: string, partitions: array(int32) })).orNull }),
  response: struct({
    throttleTimeMs: field(int32, "0+", 0),
    errorCode: field(int16, "3+"),
    results: array(
      struct({
        errorCode: int16,
        logDir: string,
        topics: array(
          struct({
            name: string,
            partitions: array(
              struct({
                partitionIndex: int32,
                partitionSize: int64,
                offsetLag: int64,
                isFutureKey: bool,
              }),
            ),
          }),
        ),
        totalBytes: field(int64, "4+", -1),
        usableBytes: field(int64, "4+", -1),
      }),
    ),
  }),
});
