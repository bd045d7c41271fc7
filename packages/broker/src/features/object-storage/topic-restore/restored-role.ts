// Finds a restored topic's role in its queue. A backup of an earlier release has no roles, so its queues tell.

import {
  type CommandRequest,
  hasCopiedRetention,
  hasDefinedRetention,
  queueObjects,
  roleOf,
  rolesOfQueue,
} from "@millrace/controller";
import { deadLetterTopicOf } from "@millrace/protocol";
import type { Found } from "./backup-choice.js";

/** Under another name, a topic belongs to no queue. Its open letters are still held. */
export function restoredRole(
  { backup: { image }, source }: Found,
  name: string,
): Pick<CommandRequest<"beginRestore">, "creator" | "isRetentionDefined" | "role"> {
  const { topicId } = source;
  const queues = queueObjects.keys(image).filter((queue) => source.name.startsWith(queue));
  const role =
    roleOf(image, topicId) ??
    queues
      .toSorted()
      .flatMap((queue) => rolesOfQueue(image, queue))
      .find((it) => it.topicId === topicId);
  const isRetentionDefined =
    hasDefinedRetention(image, source) ||
    queues.some((it) => deadLetterTopicOf(it) === source.name && hasCopiedRetention(image, it));
  if (name !== source.name) {
    const isKept = role?.role === "letters" || role?.role === "none";
    return { isRetentionDefined, role: isKept ? { role: role.role, owner: "" } : undefined };
  }
  const creator = queues.find((it) =>
    queueObjects.get(image, it)?.createdTopicIds.includes(topicId),
  );
  return { isRetentionDefined, role, creator };
}
