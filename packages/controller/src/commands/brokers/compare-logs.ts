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
import { continues, hasReported } from "../../partitions/reported-logs.js";

export interface Comparison {
  readonly rules: ReplicationRules;
  readonly partition: PartitionImage;
  /** The log of the broker that registers. */
  readonly own: ReportedLog;
  /** The other replicas' reports that still hold. */
  readonly reports: readonly ReportedLog[];
}

const nodesOf = (logs: readonly ReportedLog[]): readonly NodeId[] =>
  logs.map(({ nodeId }) => nodeId);

/**
 * Returns the other replicas' reports that still hold when this node registers. A log changes when
 * it leads or follows, which is possible while a complete replica runs. So a report ends if this
 * replica is complete and has run since: a broker's epoch is the offset of its registration, and
 * heartbeats say how far a broker has the metadata. A report also ends with its incarnation.
 * The only complete replica has committed nothing while it keeps its own report, so its heartbeats
 * end no report.
 */
export function currentReports(
  { brokers }: MetadataImage,
  partition: PartitionImage,
  nodeId: NodeId,
): readonly ReportedLog[] {
  const complete = completeReplicas(partition);
  const isUntried = complete.length === 1 && hasReported(partition, nodeId);
  const mayHaveLed = complete.includes(nodeId) && !isUntried;
  const heardOffset = mayHaveLed ? (brokers.get(nodeId)?.heardMetadataOffset ?? -1) : -1;
  return (partition.reportedLogs ?? []).filter(
    (log) =>
      log.nodeId !== nodeId &&
      log.brokerEpoch >= heardOffset &&
      log.brokerEpoch === brokers.get(log.nodeId)?.brokerEpoch,
  );
}

/**
 * Adds the broker's report if its replica counts as complete, or did so when it last reported. Any
 * other log may have missed a deletion. The replicas that were complete most recently come last.
 * @param isLeaving the replica stops counting as complete now
 */
export function keptReports(
  { partition, own, reports }: Comparison,
  isLeaving: boolean,
): readonly ReportedLog[] {
  const complete = completeReplicas(partition);
  if (complete.includes(own.nodeId)) {
    return isLeaving || complete.length > 1 ? [...reports, own] : reports;
  }
  return (partition.reportedLogs ?? [])
    .map((log) => (log.nodeId === own.nodeId ? own : log))
    .filter((log) => log === own || reports.includes(log));
}

/**
 * Returns the replicas that take the last complete one's place, because their logs continue its log.
 * @param own undefined if that log is gone or damaged
 */
export function longerReplicas(
  own: ReportedLog | undefined,
  reports: readonly ReportedLog[],
): readonly NodeId[] {
  const longest = reports.reduceRight(
    (best, log) => (best === undefined || continues(log, best) ? log : best),
    own,
  );
  const isAsLong = ({ endOffset, epoch }: ReportedLog): boolean =>
    endOffset === longest?.endOffset && epoch === longest.epoch;
  return longest === own ? [] : nodesOf(reports.filter(isAsLong));
}

/**
 * Compares a complete replica with the other complete ones that have returned before it. Shorter logs
 * leave the ISR until they have caught up. If the leader has restarted or is shorter, the first
 * replica with the longest log is proposed. The election still prefers one that has not restarted.
 */
export function compareComplete({ rules, partition, own, reports }: Comparison): PartitionProposal {
  const { leader, replicas } = partition;
  const complete = completeReplicas(partition);
  const compared = [...reports.filter(({ nodeId }) => complete.includes(nodeId)), own];
  const live = compared.filter(({ nodeId }) => rules.fitnessOf(nodeId) !== "down");
  const shorter = nodesOf(compared.filter((log) => live.some((other) => continues(other, log))));
  const isr = without(partition.isr, shorter);
  if (leader !== own.nodeId && !shorter.includes(leader)) {
    return { isr, reportedLogs: [...reports, own] };
  }
  const reportedLogs =
    compared.length < complete.length
      ? [...reports, own]
      : reports.filter(({ nodeId }) => !complete.includes(nodeId));
  const longest = without(nodesOf(live), shorter);
  const inSync = replicas.find((nodeId) => longest.includes(nodeId) && isr.includes(nodeId));
  const [eligible = own.nodeId] = longest;
  return inSync === undefined
    ? { isr: [...isr, eligible], leader: eligible, reportedLogs }
    : { isr, leader: inSync, reportedLogs };
}
