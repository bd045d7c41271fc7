// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, bool, bytes, int16, int32, string } from "../../types.js";

export const describeGroups = api({
  key: 15,
  versions: { min: 0, max: 6 },
  flexibleFrom: 5,
  request: struct({ groups: array(string), includeAuthorizedOperations: field(bool, "3+") }),
  response: struct({
    throttleTimeMs: field(int32, "1+", 0),
    groups: array(
      struct({
        errorCode: int16,
        errorMessage: field(string.orNull, "6+", null),
        groupId: string,
        groupState: string,
        protocolType: string,
        protocolData: string,
        members: array(
          struct({
            memberId: string,
            groupInstanceId: field(string.orNull, "4+", null),
            clientId: string,
            clientHost: string,
            memberMetadata: bytes,
            memberAssignment: bytes,
          }),
        ),
        authorizedOperations: field(int32, "3+", -2147483648),
      }),
    ),
  }),
});
