// Finds the queues that a topic belongs to.

import type { MetadataImage } from "@millrace/controller";
import {
  configuredGroups,
  groupConfig,
  queueObjects,
  queueSettings,
} from "@millrace/controller/internal";
import { matchesTopicPattern } from "@millrace/groups/internal";

/** Returns the group ids of the topic's queues. */
export type QueuesOfTopic = (topic: string) => string[];

/** Returns a look-up of the queues with `keepUnfinished`. It reads all settings, so reuse it for many topics. */
export function keepingQueues(image: MetadataImage): QueuesOfTopic {
  const keeps = (groupId: string): boolean =>
    groupConfig(image, groupId)?.get(queueSettings.keepUnfinished.key) === "true";
  return lookUpOf(image, configuredGroups(image).filter(keeps));
}

/** As `keepingQueues`, for all queues that the metadata knows. */
export const allQueues = (image: MetadataImage): QueuesOfTopic =>
  lookUpOf(image, queueObjects.keys(image));

function lookUpOf(image: MetadataImage, groupIds: readonly string[]): QueuesOfTopic {
  const byTopic = new Map<string, Set<string>>();
  const byPattern: [pattern: string, groupId: string][] = [];
  for (const groupId of groupIds) {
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
    return [...new Set([...(byTopic.get(topic) ?? []), ...matched])];
  };
}
