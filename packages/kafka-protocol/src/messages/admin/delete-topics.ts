// Made by scripts/generate-messages.mjs from the message definitions of Apache Kafka 4.4.0. Do not
// edit.

import { api } from "../../api.js";
import { field, struct } from "../../struct.js";
import { array, int16, int32, string, uuid } from "../../types.js";

export const deleteTopics = api({
  key: 20,
  versions: { min: 1, max: 6 },
  flexibleFrom: 4,
  request: struct({
    topics: field(array(struct({ name: field(string.orNull, "6+", null), topicId: uuid })), "6+"),
    topicNames: field(array(string), "0-5"),
    timeoutMs: int32,
  }),
  response: struct({
    throttleTimeMs: field(int32, "1+", 0),
    responses: array(
      struct({
        name: string.orNull,
        topicId: field(uuid, "6+"),
        errorCode: int16,
        errorMessage: field(string.orNull, "5+", null),
      }),
    ),
  }),
});
