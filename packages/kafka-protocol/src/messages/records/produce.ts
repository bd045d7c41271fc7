// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct, tagged } from "../../struct.js";
import { array, int16, int32, int64, records, string, uuid } from "../../types.js";

export const produce = api({
  key: 0,
  versions: { min: 3, max: 13 },
  flexibleFrom: 9,
  request: struct({
    transactionalId: field(string.orNull, "3+", null),
    acks: int16,
    timeoutMs: int32,
    topicData: array(
      struct({
        name: field(string, "0-12"),
        topicId: field(uuid, "13+"),
        partitionData: array(struct({ index: int32, records: records.orNull })),
      }),
    ),
  }),
  response: struct({
    responses: array(
      struct({
        name: field(string, "0-12"),
        topicId: field(uuid, "13+"),
        partitionResponses: array(
          struct({
            index: int32,
            errorCode: int16,
            baseOffset: int64,
            logAppendTimeMs: field(int64, "2+", -1),
            logStartOffset: field(int64, "5+", -1),
            recordErrors: field(
              array(
                struct({
                  batchIndex: int32,
                  batchIndexErrorMessage: field(string.orNull, "8+", null),
                }),
              ),
              "8+",
            ),
            errorMessage: field(string.orNull, "8+", null),
            currentLeader: tagged(
              0,
              struct({ leaderId: field(int32, "10+", -1), leaderEpoch: field(int32, "10+", -1) }),
              "10+",
            ),
          }),
        ),
      }),
    ),
    throttleTimeMs: field(int32, "1+", 0),
    nodeEndpoints: tagged(
      0,
      array(
        struct({
          nodeId: int32,
          host: string,
          port: int32,
          rack: field(string.orNull, "10+", null),
        }),
      ),
      "10+",
    ),
  }),
});
