// The log ends that brokers report when they register, and how two of them compare. A restart can
// cost a replica records: with `flush=os` after a power cut, or on an old copy of its disk. Pure.

import type { NodeId } from "@millrace/protocol";
import type {
  LogEnd,
  MetadataImage,
  PartitionImage,
  ReportedLog,
} from "../image/metadata-image.js";

/**
 * Whether `longer` has all records of `shorter`, and more. Logs that have diverged do not continue
 * each other, because a newer epoch does not prove that its records were committed.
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

/** Returns the reports of the other replicas, without those of a broker's former incarnation. */
export function reportsBesides(
  { brokers }: MetadataImage,
  { reportedLogs = [] }: PartitionImage,
  nodeId: NodeId,
): readonly ReportedLog[] {
  return reportedLogs.filter(
    (log) => log.nodeId !== nodeId && brokers.get(log.nodeId)?.brokerEpoch === log.brokerEpoch,
  );
}

export const hasReported = (
  { reportedLogs }: Pick<PartitionImage, "reportedLogs">,
  nodeId: NodeId,
): boolean => reportedLogs?.some((log) => log.nodeId === nodeId) === true;
