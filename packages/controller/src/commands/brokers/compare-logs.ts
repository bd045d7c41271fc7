// Elections when a broker registers. Its log is compared with those of the replicas that have
// returned before it, so that a log that lost records does not replace one that kept them (ADR 14).

import type { NodeId } from "@millrace/protocol";
import type { MetadataImage, PartitionImage, ReportedLog } from "../../image/metadata-image.js";
import {
  completeReplicas,
  type PartitionProposal,
  type ReplicationRules,
  without,
} from "../../partitions/partition-state.js";
import { continues, hasReported, reportsBesides } from "../../partitions/reported-logs.js";

export interface Comparison {
  /** The metadata before the registration. */
  readonly image: MetadataImage;
  readonly rules: ReplicationRules;
  readonly partition: PartitionImage;
  /** The log of the broker that registers. */
  readonly own: ReportedLog;
}

const nodesOf = (logs: readonly ReportedLog[]): readonly NodeId[] =>
  logs.map(({ nodeId }) => nodeId);

/**
 * Keeps the report of a replica that no longer counts as complete, because it may still have the
 * longest log. The reports stay in the order in which their replicas stopped counting.
 */
export function keepReport({ partition, own }: Comparison): PartitionProposal | undefined {
  const { reportedLogs = [] } = partition;
  const isOwn = ({ nodeId }: ReportedLog): boolean => nodeId === own.nodeId;
  const complete = completeReplicas(partition);
  if (complete.length === 0 || complete.includes(own.nodeId)) {
    return { reportedLogs: [...reportedLogs.filter((log) => !isOwn(log)), own] };
  }
  return hasReported(partition, own.nodeId)
    ? { reportedLogs: reportedLogs.map((log) => (isOwn(log) ? own : log)) }
    : undefined;
}

/**
 * Returns the replicas that take the place of the last complete one, because their logs continue
 * its log. No record can have been committed since it stopped, so they have all that it has.
 */
export function longerReplicas({ image, partition, own }: Comparison): readonly NodeId[] {
  const reports = reportsBesides(image, partition, own.nodeId);
  const longest = reports.reduceRight((best, log) => (continues(log, best) ? log : best), own);
  const isAsLong = ({ endOffset, epoch }: ReportedLog): boolean =>
    endOffset === longest.endOffset && epoch === longest.epoch;
  return longest === own ? [] : nodesOf(reports.filter(isAsLong));
}

/**
 * Compares a replica that counts as complete with the others that do. A shorter log leaves the ISR
 * until it has caught up. The replica gives its leadership to one that has not restarted, or else
 * to the first with the longest log. No step waits for a broker that is fenced.
 */
export function compareComplete(comparison: Comparison): PartitionProposal {
  const { image, rules, partition, own } = comparison;
  const { leader, replicas } = partition;
  const isLive = (nodeId: NodeId): boolean => rules.fitnessOf(nodeId) !== "down";
  const others = without(completeReplicas(partition), [own.nodeId]);
  const reports = reportsBesides(image, partition, own.nodeId);
  // A log may have grown since its report, unless this broker has been away all that time.
  const heardOffset = image.brokers.get(own.nodeId)?.heardMetadataOffset ?? -1;
  const current = reports.filter(
    ({ brokerEpoch, nodeId }) => others.includes(nodeId) && brokerEpoch >= heardOffset,
  );
  const compared = [...current, own];
  const live = compared.filter(({ nodeId }) => isLive(nodeId));
  const shorter = nodesOf(compared.filter((log) => live.some((other) => continues(other, log))));
  const awaited = without(others, nodesOf(compared));
  const reportedLogs = [
    ...reports.filter(({ nodeId }) => !others.includes(nodeId)),
    ...(awaited.length > 0 ? compared : []),
  ];
  const isr = without(partition.isr, shorter);
  if (leader !== -1 && leader !== own.nodeId && !shorter.includes(leader)) {
    return { isr, reportedLogs };
  }
  const longest = without(nodesOf(live), shorter);
  const firstInSync = (nodes: readonly NodeId[]): NodeId | undefined =>
    replicas.find((nodeId) => nodes.includes(nodeId) && isr.includes(nodeId) && isLive(nodeId));
  const best = firstInSync(longest) ?? longest[0] ?? own.nodeId;
  return {
    isr: isr.includes(best) ? isr : [...isr, best],
    leader: firstInSync(awaited) ?? best,
    reportedLogs,
  };
}
