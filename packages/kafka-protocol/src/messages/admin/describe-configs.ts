// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, bool, int8, int16, int32, string } from "../../types.js";

export const describeConfigs = api({
  key: 32,
  versions: { min: 1, max: 4 },
  flexibleFrom: 4,
  request: struct({
    resources: array(
      struct({ resourceType: int8, resourceName: string, configurationKeys: array(string).orNull }),
    ),
    includeSynonyms: field(bool, "1+", false),
    includeDocumentation: field(bool, "3+", false),
  }),
  response: struct({
    throttleTimeMs: field(int32, "0+", 0),
    results: array(
      struct({
        errorCode: int16,
        errorMessage: string.orNull,
        resourceType: int8,
        resourceName: string,
        configs: array(
          struct({
            name: string,
            value: string.orNull,
            readOnly: bool,
            configSource: field(int8, "1+", -1),
            isSensitive: bool,
            synonyms: array(struct({ name: string, value: string.orNull, source: int8 })),
            configType: field(int8, "3+", 0),
            documentation: field(string.orNull, "3+"),
          }),
        ),
      }),
    ),
  }),
});
