// Elections when a broker registers. Its log is compared with those of the replicas that have
// returned before it, so that a log that lost records does not replace one that kept them (ADR 14).

import type { NodeId } from "@millrace/protocol";
import type { ReportedLog } from "../../image/metadata-image.js";
import { continues } from "../../partitions/log-ends.js";
import type { PartitionProposal, ReplicationRules } from "../../partitions/partition-state.js";
import { completeReplicas, without } from "../../partitions/replica-sets.js";
import { type ReturnReports, reportsAfterComparison } from "../../partitions/reported-logs.js";

const nodesOf = (logs: readonly ReportedLog[]): readonly NodeId[] =>
  logs.map(({ nodeId }) => nodeId);

/** Returns the replicas that take the last complete one's place, because their logs continue its log. */
export function longerReplicas({ others, own }: ReturnReports): readonly NodeId[] {
  const longest = others.reduceRight(
    (best, log) => (best === undefined || continues(log, best) ? log : best),
    own,
  );
  const isAsLong = ({ endOffset, epoch }: ReportedLog): boolean =>
    endOffset === longest?.endOffset && epoch === longest.epoch;
  return longest === own ? [] : nodesOf(others.filter(isAsLong));
}

/**
 * Compares a complete replica with the other complete ones that have returned before it. Shorter logs
 * leave the ISR until they have caught up. If the leader has restarted or is shorter, the first
 * replica with the longest log is proposed. The election still prefers one that has not restarted.
 */
export function compareComplete(
  rules: ReplicationRules,
  { others, partition }: ReturnReports,
  own: ReportedLog,
): PartitionProposal {
  const { leader, replicas } = partition;
  const complete = completeReplicas(partition);
  const reports = [...others, own];
  const compared = reports.filter(({ nodeId }) => complete.includes(nodeId));
  const live = compared.filter(({ nodeId }) => rules.fitnessOf(nodeId) !== "down");
  const shorter = nodesOf(compared.filter((log) => live.some((other) => continues(other, log))));
  const isr = without(partition.isr, shorter);
  if (leader !== own.nodeId && !shorter.includes(leader)) {
    return { isr, reportedLogs: reports };
  }
  const reportedLogs = reportsAfterComparison(partition, reports);
  const longest = without(nodesOf(live), shorter);
  const inSync = replicas.find((nodeId) => longest.includes(nodeId) && isr.includes(nodeId));
  const [eligible = own.nodeId] = longest;
  return inSync === undefined
    ? { isr: [...isr, eligible], leader: eligible, reportedLogs }
    : { isr, leader: inSync, reportedLogs };
}
