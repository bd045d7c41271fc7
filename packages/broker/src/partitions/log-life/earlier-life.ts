// Mirrors of release 675763c3 could give a deleted topic's id to a new copy. A broker that was down
// meanwhile still has the deleted topic's log under that id, and its epochs do not tell the two apart.

import type { ClusterMetadata, PartitionImage } from "@millrace/controller";
import { hasReported, mirroredTopics } from "@millrace/controller";
import type { Log } from "@millrace/storage";

/** Returns whether a log that this node found at its start may belong to a deleted topic. */
export function mayBeOfEarlierLife(
  { image, nodeId, removalHistory }: ClusterMetadata,
  partition: PartitionImage,
  log: Pick<Log, "damage">,
): boolean {
  const { eligibleLeaderReplicas, isr, replicasWithLog, topicId } = partition;
  if (!mirroredTopics(image).has(topicId) || replicasWithLog.includes(nodeId)) {
    return false;
  }
  // An unconfirmed log may also be new. It is given up only if no committed record depends on it.
  const isCountedOn =
    isr.includes(nodeId) ||
    eligibleLeaderReplicas.includes(nodeId) ||
    hasReported(partition, nodeId);
  // A quarantined log stays until a leader refills it. An empty one in its place would seem intact.
  const isDispensable = !isCountedOn && log.damage === undefined;
  return isDispensable || removalHistory?.sinceStart.has(topicId) === true;
}
