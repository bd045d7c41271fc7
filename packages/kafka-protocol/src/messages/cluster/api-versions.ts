// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct, tagged } from "../../struct.js";
import { array, bool, int16, int32, int64, string } from "../../types.js";

export const apiVersions = api({
  key: 18,
  versions: { min: 0, max: 5 },
  flexibleFrom: 3,
  request: struct({
    clientSoftwareName: field(string, "3+"),
    clientSoftwareVersion: field(string, "3+"),
    clusterId: field(string.orNull, "5+", null),
    nodeId: field(int32, "5+", -1),
  }),
  response: struct({
    errorCode: int16,
    apiKeys: array(struct({ apiKey: int16, minVersion: int16, maxVersion: int16 })),
    throttleTimeMs: field(int32, "1+", 0),
    supportedFeatures: tagged(
      0,
      array(struct({ name: string, minVersion: int16, maxVersion: int16 })),
      "3+",
    ),
    finalizedFeaturesEpoch: tagged(1, int64, "3+", -1),
    finalizedFeatures: tagged(
      2,
      array(struct({ name: string, maxVersionLevel: int16, minVersionLevel: int16 })),
      "3+",
    ),
    zkMigrationReady: tagged(3, bool, "3+", false),
  }),
});
