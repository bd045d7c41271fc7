// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, int8, int16, int32, string } from "../../types.js";

export const deleteAcls = api({
  key: 31,
  versions: { min: 1, max: 3 },
  flexibleFrom: 2,
  request: struct({
    filters: array(
      struct({
        resourceTypeFilter: int8,
        resourceNameFilter: string.orNull,
        patternTypeFilter: field(int8, "1+", 3),
        principalFilter: string.orNull,
        hostFilter: string.orNull,
        operation: int8,
        permissionType: int8,
      }),
    ),
  }),
  response: struct({
    throttleTimeMs: field(int32, "0+", 0),
    filterResults: array(
      struct({
        errorCode: int16,
        errorMessage: string.orNull,
        matchingAcls: array(
          struct({
            errorCode: int16,
            errorMessage: string.orNull,
            resourceType: int8,
            resourceName: string,
            patternType: field(int8, "1+", 3),
            principal: string,
            host: string,
            operation: int8,
            permissionType: int8,
          }),
        ),
      }),
    ),
  }),
});
