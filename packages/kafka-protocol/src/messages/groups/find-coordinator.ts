// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, int8, int16, int32, string } from "../../types.js";

export const findCoordinator = api({
  key: 10,
  versions: { min: 0, max: 6 },
  flexibleFrom: 3,
  request: struct({
    key: field(string, "0-3"),
    keyType: field(int8, "1+", 0),
    coordinatorKeys: field(array(string), "4+"),
  }),
  response: struct({
    throttleTimeMs: field(int32, "1+", 0),
    errorCode: field(int16, "0-3"),
    errorMessage: field(string.orNull, "1-3"),
    nodeId: field(int32, "0-3"),
    host: field(string, "0-3"),
    port: field(int32, "0-3"),
    coordinators: field(
      array(
        struct({
          key: string,
          nodeId: int32,
          host: string,
          port: int32,
          errorCode: int16,
          errorMessage: string.orNull,
        }),
      ),
      "4+",
    ),
  }),
});
