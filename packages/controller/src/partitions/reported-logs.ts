// The log ends that brokers report when they register, and how two of them compare. A restart can
// cost a replica records: with `flush=os` after a power cut, or on an old copy of its disk. Pure.

import type { NodeId } from "@millrace/protocol";
import type { LogEnd, PartitionImage } from "../image/metadata-image.js";

/**
 * Whether `longer` goes on beyond `shorter`, and their last epochs show no divergence. A newer epoch
 * alone does not count, because its records may never have been committed.
 */
export function continues(longer: LogEnd, shorter: LogEnd): boolean {
  if (longer.endOffset <= shorter.endOffset) {
    return false;
  }
  // A log without an epoch has no records that could differ.
  if (longer.epoch === shorter.epoch || longer.epoch < 0 || shorter.epoch < 0) {
    return true;
  }
  return longer.epoch > shorter.epoch && longer.epochStartOffset >= shorter.endOffset;
}

/** Returns the allowed replica whose reported log has the newest records. */
export function newestReported(
  { reportedLogs = [] }: PartitionImage,
  isAllowed: (nodeId: NodeId) => boolean,
): NodeId | undefined {
  const isNewer = (one: LogEnd, other: LogEnd): boolean =>
    continues(one, other) || (one.epoch > other.epoch && !continues(other, one));
  const [first, ...others] = reportedLogs.filter(({ nodeId }) => isAllowed(nodeId));
  return first && others.reduce((best, log) => (isNewer(log, best) ? log : best), first).nodeId;
}

export const hasReported = (
  { reportedLogs }: Pick<PartitionImage, "reportedLogs">,
  nodeId: NodeId,
): boolean => reportedLogs?.some((log) => log.nodeId === nodeId) === true;
