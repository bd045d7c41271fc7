// Deletes a defined queue. Its topics and its settings go in one batch of metadata. The group goes last:
// the topic must not be left without it, and a second request can finish an interrupted one.

import { errorCode, MillraceError } from "@millrace/protocol";
import type { NativeOperation } from "../../../../handlers/base/handler.js";
import { groupText, topicText } from "../../../../requests/audit-texts.js";
import { groupResource, topicResource } from "../../../../requests/authorization.js";
import { demandSuccess } from "../../../cluster-requests.js";
import type { QueueBroker } from "../../services.js";
import { demandOwnTopics } from "./define-queue.js";
import { assertQueue } from "./operations.js";

export const deleteQueue: NativeOperation<"deleteQueue", QueueBroker> = {
  authorize: {
    group: "delete",
    topic: "delete",
    whole: ({ queue, topics }) => [groupResource(queue), ...topics.map(topicResource)],
  },
  audit: ({ queue, topics }) => [groupText(queue), ...topics.map(topicText)],
  quota: "time",
  async handle(broker, { queue: groupId, topics }) {
    const { controller, groups, partitions } = broker;
    demandOwnTopics(groupId, topics);
    await assertQueue(broker, groupId);
    if (groups.of(groupId).workersOf(groupId).count > 0) {
      throw new MillraceError(
        "NON_EMPTY_GROUP",
        `the queue ${groupId} has workers; stop them first`,
      );
    }
    const { topicIds } = await controller.submit("deleteQueue", { groupId, topics });
    const deleted = await groups.of(groupId).delete(groupId);
    demandSuccess([deleted].filter((it) => it.errorCode !== errorCode("GROUP_ID_NOT_FOUND")));
    await broker.rateLimits.forget(groupId);
    // A worker may have recorded the queue again meanwhile.
    await broker.extensions.groupHolds?.forget(groupId);
    const [problem] = (await Promise.all(topicIds.map((it) => partitions.whenRemoved(it)))).filter(
      Boolean,
    );
    if (problem !== undefined) {
      throw new MillraceError(
        problem.error,
        `the queue is deleted, its files are not yet: ${problem.message}`,
      );
    }
    return { body: {} };
  },
};
