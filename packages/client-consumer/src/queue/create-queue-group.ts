// Creates the group of a queue without joining it.

import { CoordinatorLink } from "../groups/coordinator-link.js";
import type { QueueClient } from "./queue-options.js";

/**
 * Creates the group unless it exists, and fixes its start in each partition of the topic.
 * @throws MillraceError what joining would throw
 */
export async function createQueueGroup(
  client: QueueClient,
  { group: groupId, topic }: { readonly group: string; readonly topic: string },
  timeoutMs: number,
): Promise<void> {
  const coordinator = new CoordinatorLink(client, groupId);
  const create = async (): Promise<void> => {
    const { topicId } = await client.metadata.topic(topic);
    await coordinator.request("createQueue", { groupId, topicId, partitions: null });
  };
  await client.retry(create, { operation: "creating a queue", timeoutMs, isIdleTimeout: true });
}
