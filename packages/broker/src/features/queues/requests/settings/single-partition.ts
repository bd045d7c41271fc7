// A limit of running jobs counts the locks of one leader, so it needs a queue of one partition. The
// controller refuses more partitions, but a topic can be recreated or restored with several, and a
// worker can subscribe to a second topic. The limit then holds in each partition, and health says so.
// The same goes for the order of a prioritized queue.

import type { TopicImage } from "@millrace/controller";
import { groupConfig, limitedTopicOf, partitionNeedOf } from "@millrace/controller";
import type { QueueBroker } from "../../services.js";
import { coveredTopics } from "../../settings/queue-object.js";
import { unlessMissingGroup } from "../../storage/refusals.js";

/** Returns the queue's topics. Runs on its coordinator. */
export async function topicsOfQueue(
  { controller, groups }: QueueBroker,
  groupId: string,
): Promise<TopicImage[]> {
  // A setting may precede the queue's first worker.
  const started = await groups.of(groupId).queuePartitions(groupId).catch(unlessMissingGroup);
  const topicIds = started === undefined ? [] : coveredTopics(controller.image, groupId, started);
  return topicIds.flatMap((topicId) => controller.image.topicsById.get(topicId) ?? []);
}

/** Names the partitions of the topics; undefined if there is at most one. */
export function partitionsText(topics: readonly TopicImage[]): string | undefined {
  const count = topics.reduce((sum, { partitions }) => sum + partitions.length, 0);
  return count > 1
    ? `${count} partitions of ${topics.map(({ name }) => name).join(" and ")}`
    : undefined;
}

const workOf = (groupId: string) => ({
  operation: "keeping a queue's limit of running jobs",
  subject: groupId,
});

/** Returns the partitions of a limited queue that has several. */
async function severalPartitions(
  broker: QueueBroker,
  groupId: string,
): Promise<string | undefined> {
  const { image } = broker.controller;
  const started = await topicsOfQueue(broker, groupId);
  // The queue has not started in a recreated topic before its next worker.
  const name = limitedTopicOf(groupId, groupConfig(image, groupId));
  const named = name === undefined ? undefined : image.topicsByName.get(name);
  return partitionsText(started.length === 0 && named !== undefined ? [named] : started);
}

/**
 * Returns a check that puts the limited queues with several partitions into the node's health.
 * @param coordinated returns the queues that this node coordinates
 */
export function limitCheck(
  broker: QueueBroker,
  coordinated: () => readonly string[],
): () => Promise<void> {
  const { controller, runtime } = broker;
  let reported: string[] = [];
  return async () => {
    const { image } = controller;
    const isLimited = (id: string): boolean =>
      limitedTopicOf(id, groupConfig(image, id)) !== undefined;
    const limited = coordinated().filter(isLimited);
    const broken: string[] = [];
    for (const groupId of limited) {
      // A coordinator that has just resigned leaves the check to its successor.
      const several = await severalPartitions(broker, groupId).catch(() => undefined);
      if (several !== undefined) {
        broken.push(groupId);
        runtime.stalls?.retrying(
          workOf(groupId),
          `queue ${groupId} reads ${several}, and ${partitionNeedOf(groupConfig(image, groupId))?.warning(groupId)}`,
        );
      }
    }
    for (const groupId of reported.filter((id) => !broken.includes(id))) {
      runtime.stalls?.resolved(workOf(groupId));
    }
    reported = broken;
  };
}
