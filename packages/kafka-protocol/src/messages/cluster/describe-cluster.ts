// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, bool, int8, int16, int32, string } from "../../types.js";

export const describeCluster = api({
  key: 60,
  versions: { min: 0, max: 2 },
  flexibleFrom: 0,
  request: struct({
    includeClusterAuthorizedOperations: bool,
    endpointType: field(int8, "1+", 1),
    includeFencedBrokers: field(bool, "2+"),
  }),
  response: struct({
    throttleTimeMs: field(int32, "0+", 0),
    errorCode: int16,
    errorMessage: field(string.orNull, "0+", null),
    endpointType: field(int8, "1+", 1),
    clusterId: string,
    controllerId: field(int32, "0+", -1),
    brokers: array(
      struct({
        brokerId: int32,
        host: string,
        port: int32,
        rack: field(string.orNull, "0+", null),
        isFenced: field(bool, "2+"),
      }),
    ),
    clusterAuthorizedOperations: field(int32, "0+", -2147483648),
  }),
});
