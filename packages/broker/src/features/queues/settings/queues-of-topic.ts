// Finds the queues that keep their unfinished jobs in a topic: the one with its name, and those with
// `keepUnfinished: true`.

import type { MetadataImage } from "@millrace/controller";
import { configuredGroups, groupConfig, queueObjects, queueSettings } from "@millrace/controller";
import { matchesTopicPattern } from "@millrace/groups";

/** Returns the group ids of the queues that keep their unfinished jobs in the topic. */
export type QueuesOfTopic = (topic: string) => string[];

/** Returns a look-up for the image's present settings. It reads all of them, so reuse it for many topics. */
export function keepingQueues(image: MetadataImage): QueuesOfTopic {
  const byTopic = new Map<string, Set<string>>();
  const byPattern: [pattern: string, groupId: string][] = [];
  const keeps = (groupId: string): boolean =>
    groupConfig(image, groupId)?.get(queueSettings.keepUnfinished.key) === "true";
  for (const groupId of configuredGroups(image).filter(keeps)) {
    // A defined queue has its topic's name, and its jobs can precede its group.
    const { subscriptions = [] } = queueObjects.get(image, groupId) ?? {};
    for (const name of subscriptions.length > 0 ? subscriptions : [groupId]) {
      if (/[*?]/.test(name)) {
        byPattern.push([name, groupId]);
      } else {
        byTopic.set(name, (byTopic.get(name) ?? new Set<string>()).add(groupId));
      }
    }
  }
  return (topic) => {
    const isInternal = image.topicsByName.get(topic)?.isInternal === true;
    const matched = byPattern.flatMap(([pattern, groupId]) =>
      !isInternal && matchesTopicPattern(pattern, topic) ? groupId : [],
    );
    const own = keepsOwnTopic(image, topic) ? [topic] : [];
    return [...new Set([...own, ...(byTopic.get(topic) ?? []), ...matched])];
  };
}

/** A sender that may not create the group has created only the topic. */
function keepsOwnTopic(image: MetadataImage, name: string): boolean {
  const queue = queueObjects.all(image).get(name);
  if (queue === undefined || queue.expiresUnfinished || queue.isDeleted) {
    return false;
  }
  const topicId = image.topicsByName.get(name)?.topicId ?? "";
  return queue.subscriptions.includes(name) || queue.createdTopicIds.includes(topicId);
}
