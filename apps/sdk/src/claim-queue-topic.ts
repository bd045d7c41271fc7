// Tells the cluster that a queue has created a topic, which may then be deleted with the queue.

import type { ClusterClient } from "@millrace/client-core";
import { isMillraceError, reasonOf } from "@millrace/protocol";

const CLAIM_TIMEOUT_MS = 5_000;

/** Never rejects, because the queue works without the claim. */
export async function claimQueueTopic(
  cluster: ClusterClient,
  queue: string,
  { name, topicId }: { readonly name: string; readonly topicId: string | null },
): Promise<void> {
  try {
    if (topicId !== null) {
      await cluster.request(
        "controller",
        "claimQueueTopic",
        { queue, topicId },
        { timeoutMs: CLAIM_TIMEOUT_MS },
      );
    }
  } catch (error) {
    if (!isMillraceError(error) || error.code !== "CLOSED") {
      const fields = { queue, topic: name, error: reasonOf(error) };
      cluster.runtime.logger.warn(
        fields,
        "a new topic could not be recorded as its queue's, so deleting the queue may leave it",
      );
    }
  }
}
