// Reaches the leaders of `__millrace_scheduled`, which keep delayed records and schedules.

import { errorFromItem, type Rule, refusal, textBytes, textOf } from "@millrace/client-core";
import {
  MillraceError,
  type NodeId,
  partitionForKey,
  recordIdProblem,
  SCHEDULED_TOPIC,
} from "@millrace/protocol";
import type { AdminContext, Attempt } from "../calls/call.js";

/** A record id, or the id of a schedule. */
export const ownId: Rule<string> = (value, name) => {
  const id = textOf("a string")(value, name);
  const problem = recordIdProblem(id);
  if (problem !== undefined) {
    throw refusal(`${name}: ${problem}`);
  }
  return id;
};

export interface DelayLeader {
  readonly nodeId: NodeId;
  readonly partition: number;
}

/**
 * Returns the leader of a partition, or of the partition that has a record id or a schedule's id;
 * undefined if there is no such partition.
 */
export async function leaderOf(
  context: AdminContext,
  place: number | string,
  attempt: Attempt,
): Promise<DelayLeader | undefined> {
  const leaders = await delayLeaders(context, attempt);
  const partition =
    typeof place === "number" ? place : partitionForKey(textBytes(place), leaders.length || 1);
  const nodeId = leaders[partition];
  return nodeId === undefined ? undefined : { ...leading(nodeId), partition };
}

/** Returns the leader of each partition of the delay log; none before the first delayed record. */
export async function delayLeaders({ client }: AdminContext, attempt: Attempt): Promise<NodeId[]> {
  const request = { topics: [SCHEDULED_TOPIC], topicIds: [] };
  const [topic] = (await client.request("any", "metadata", request, attempt)).body.topics;
  if (topic !== undefined && topic.errorCode !== 0) {
    const error = errorFromItem({ errorCode: topic.errorCode, errorMessage: null });
    // The topic is visible to every user once it exists.
    if (
      error.code !== "UNKNOWN_TOPIC_OR_PARTITION" &&
      error.code !== "TOPIC_AUTHORIZATION_FAILED"
    ) {
      throw error;
    }
  }
  return topic?.partitions.map(({ leaderId }) => leaderId) ?? [];
}

export function leading(nodeId: NodeId): { readonly nodeId: NodeId } {
  if (nodeId < 0) {
    throw new MillraceError(
      "LEADER_NOT_AVAILABLE",
      `a partition of ${SCHEDULED_TOPIC} has no leader`,
    );
  }
  return { nodeId };
}
