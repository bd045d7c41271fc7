// Lets a queue's definition raise its topic's retention. A first question with `validateOnly` means that the caller
// needs the right to change settings only if there is something to raise.

import { MillraceError } from "@millrace/protocol";
import type { NativeOperation } from "../../../../handlers/base/handler.js";
import { settingsText } from "../../../../requests/audit-texts.js";
import type { QueueBroker } from "../../services.js";

export const raiseRetention: NativeOperation<"raiseRetention", QueueBroker> = {
  authorize: { topic: "describe", whole: ({ topic }) => [{ type: "topic", name: topic }] },
  audit: ({ retentionMs, topic, validateOnly }) =>
    validateOnly
      ? []
      : [settingsText(`topic:${topic}`, [{ key: "retention.ms", value: String(retentionMs) }])],
  quota: "time",
  async handle(broker, { retentionMs, topic, validateOnly }, { access }) {
    const forbidden = validateOnly ? undefined : access.problemOf("alterConfigs", "topic", topic);
    if (forbidden !== undefined) {
      throw forbidden;
    }
    await broker.freshMetadata.whenCurrent();
    const topicId = broker.controller.image.topicsByName.get(topic)?.topicId;
    if (topicId === undefined) {
      throw new MillraceError("UNKNOWN_TOPIC_OR_PARTITION", `no topic ${topic}`);
    }
    const request = { topicId, retentionMs, validateOnly };
    return { body: await broker.controller.submit("raiseRetention", request) };
  },
};
