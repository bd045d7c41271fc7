// Counts the records that a consumer has skipped for their `ttlMs`.

import { MillraceError } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import type { NativeOperation } from "../base/handler.js";

export const reportExpired: NativeOperation<"reportExpired", Needs<"controller" | "partitions">> = {
  authorize: { topic: "read", whole: ({ topicId }) => [{ topicId }] },
  audit: "none",
  quota: "time",
  handle({ controller, partitions }, { records, topicId }) {
    if (!controller.image.topicsById.has(topicId)) {
      throw new MillraceError("UNKNOWN_TOPIC_ID");
    }
    partitions.undelivered.add(topicId, "expired", records);
    return { body: {} };
  },
};
