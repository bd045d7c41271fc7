// Deletes a group's offsets in one topic, which ends its hold on that topic.

import { definedTopicOf } from "@millrace/controller";
import { MillraceError, pasteable } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { groupText, topicText } from "../../requests/audit-texts.js";
import { groupResource, topicResource } from "../../requests/authorization.js";
import type { NativeOperation } from "../base/handler.js";

export const deleteGroupOffsets: NativeOperation<
  "deleteGroupOffsets",
  Needs<"controller" | "groups">
> = {
  authorize: {
    group: "delete",
    topic: "read",
    whole: ({ groupId, topic }) => [groupResource(groupId), topicResource(topic)],
  },
  audit: ({ groupId, topic }) => [groupText(groupId), topicText(topic)],
  quota: "time",
  async handle({ controller: { image }, groups }, { groupId, topic }) {
    const topicId = image.topicsByName.get(topic)?.topicId;
    if (topicId === undefined) {
      throw new MillraceError("UNKNOWN_TOPIC_OR_PARTITION", `no topic ${topic}`);
    }
    if (definedTopicOf(image, groupId) === topicId) {
      const message = `${groupId} is a queue, and without its offsets a later worker runs its finished jobs again. To delete it with its jobs: ${pasteable`millrace queues delete ${groupId}`}`;
      throw new MillraceError("POLICY_VIOLATION", message);
    }
    const coordinator = groups.of(groupId);
    await coordinator.deleteOffsets(groupId, () => {
      const [positions] = coordinator.positions((id) => id === topicId, groupId);
      if (positions?.isRead) {
        const message = `members of ${groupId} read ${topic}; stop them first`;
        throw new MillraceError("NON_EMPTY_GROUP", message);
      }
      return Array.from(positions?.offsets.keys() ?? [], (partition) => ({ topicId, partition }));
    });
    return { body: {} };
  },
};
