// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, bool, int16, int32, int64, string } from "../../types.js";

export const addPartitionsToTxn = api({
  key: 24,
  versions: { min: 0, max: 5 },
  flexibleFrom: 3,
  request: struct({
    transactions: field(
      array(
        struct({
          transactionalId: string,
          producerId: int64,
          producerEpoch: int16,
          verifyOnly: field(bool, "4+", false),
          topics: array(struct({ name: string, partitions: array(int32) })),
        }),
      ),
      "4+",
    ),
    v3AndBelowTransactionalId: field(string, "0-3"),
    v3AndBelowProducerId: field(int64, "0-3"),
    v3AndBelowProducerEpoch: field(int16, "0-3"),
    v3AndBelowTopics: field(array(struct({ name: string, partitions: array(int32) })), "0-3"),
  }),
  response: struct({
    throttleTimeMs: field(int32, "0+", 0),
    errorCode: field(int16, "4+"),
    resultsByTransaction: field(
      array(
        struct({
          transactionalId: string,
          topicResults: array(
            struct({
              name: string,
              resultsByPartition: array(
                struct({ partitionIndex: int32, partitionErrorCode: int16 }),
              ),
            }),
          ),
        }),
      ),
      "4+",
    ),
    resultsByTopicV3AndBelow: field(
      array(
        struct({
          name: string,
          resultsByPartition: array(struct({ partitionIndex: int32, partitionErrorCode: int16 })),
        }),
      ),
      "0-3",
    ),
  }),
});
