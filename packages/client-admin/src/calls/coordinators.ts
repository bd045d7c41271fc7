// Requests that every coordinator of groups and transactions must answer.

import { MillraceError, type NodeId } from "@millrace/protocol";
import type { AdminContext, Attempt } from "./call.js";

/** The leaders of this topic's partitions are the coordinators. */
const COORDINATOR_TOPIC = "__consumer_offsets";

/**
 * Asks every broker that can be a coordinator. A dead broker is left out, because others have taken
 * over its groups and transactions.
 * @throws MillraceError `COORDINATOR_NOT_AVAILABLE` when the responses would be incomplete
 */
export async function askCoordinators<T>(
  context: AdminContext,
  attempt: Attempt,
  ask: (nodeId: NodeId) => Promise<T>,
): Promise<readonly T[]> {
  const { body } = await context.client.request("any", "describeCluster", {}, attempt);
  const nodeIds = body.brokers
    .filter(
      ({ leaderCount, state }) => state === "running" || (state !== "fenced" && leaderCount !== 0),
    )
    .map(({ nodeId }) => nodeId);
  if (nodeIds.length < body.brokers.length) {
    await requireCoordinators(context, attempt, nodeIds);
  }
  return Promise.all(nodeIds.map(ask));
}

async function requireCoordinators(
  { client }: AdminContext,
  attempt: Attempt,
  nodeIds: readonly NodeId[],
): Promise<void> {
  const request = { topics: [COORDINATOR_TOPIC], topicIds: [] };
  const { body } = await client.request("any", "metadata", request, attempt);
  const partitions = body.topics.flatMap((topic) => topic.partitions);
  const offline = partitions.filter(({ leaderId }) => !nodeIds.includes(leaderId));
  if (offline.length > 0) {
    throw new MillraceError(
      "COORDINATOR_NOT_AVAILABLE",
      `the list would be incomplete: ${offline.length} partitions of ${COORDINATOR_TOPIC} have no leader; start the brokers that hold them`,
    );
  }
}
