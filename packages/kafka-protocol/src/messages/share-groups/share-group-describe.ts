// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, bool, int16, int32, string, uuid } from "../../types.js";

export const shareGroupDescribe = api({
  key: 77,
  versions: { min: 1, max: 1 },
  flexibleFrom: 0,
  request: struct({ groupIds: array(string), includeAuthorizedOperations: bool }),
  response: struct({
    throttleTimeMs: field(int32, "0+", 0),
    groups: array(
      struct({
        errorCode: int16,
        errorMessage: field(string.orNull, "0+", null),
        groupId: string,
        groupState: string,
        groupEpoch: int32,
        assignmentEpoch: int32,
        assignorName: string,
        members: array(
          struct({
            memberId: string,
            rackId: field(string.orNull, "0+", null),
            memberEpoch: int32,
            clientId: string,
            clientHost: string,
            subscribedTopicNames: array(string),
            assignment: struct({
              topicPartitions: array(
                struct({ topicId: uuid, topicName: string, partitions: array(int32) }),
              ),
            }),
          }),
        ),
        authorizedOperations: field(int32, "0+", -2147483648),
      }),
    ),
  }),
});
