// The life of a *report*: the end of a replica's log when its broker registered. A restart can cost
// a replica records, so its report stays until a leader has checked it (ADR 14). Only this module
// begins and ends reports. Pure.
//
//   a report ends when                                              in
//   its broker registers again                                      `reportsAtReturn`
//   a complete replica has run since, so that the log may differ    `reportsAtReturn`
//   all complete replicas have been compared, and one is chosen     `reportsAfterComparison`
//   the leader proposes an ISR, or an unclean election picks one    `reportsAfterChange`
//   its replica becomes complete, or stops being so later           `reportsAfterChange`
//   its replica is removed, or leads and may commit alone           `reportsAfterElection`
//
// Invariant, which `reportsAfterElection` asserts: a replica has at most one report.

import type { NodeId } from "@millrace/protocol";
import { assertInvariant } from "@millrace/runtime";
import type { MetadataImage, PartitionImage, ReportedLog } from "../image/metadata-image.js";
import { isNewer } from "./log-ends.js";
import { completeReplicas } from "./replica-sets.js";

type Reports = readonly ReportedLog[];

export const hasReported = (
  { reportedLogs }: Pick<PartitionImage, "reportedLogs">,
  nodeId: NodeId,
): boolean => reportedLogs?.some((log) => log.nodeId === nodeId) === true;

/** Returns the allowed replica whose reported log has the newest records. */
export function newestReported(
  { reportedLogs = [] }: PartitionImage,
  isAllowed: (nodeId: NodeId) => boolean,
): NodeId | undefined {
  const [first, ...others] = reportedLogs.filter(({ nodeId }) => isAllowed(nodeId));
  return first && others.reduce((best, log) => (isNewer(log, best) ? log : best), first).nodeId;
}

/**
 * Returns the other replicas' reports that still hold when this node registers. A log changes when
 * it leads or follows, which is possible while a complete replica runs. So a report ends if this
 * replica is complete and has run since: a broker's epoch is the offset of its registration, and
 * heartbeats say how far a broker has the metadata. The only complete replica has committed nothing
 * while it keeps its own report, so its heartbeats end no report.
 */
export function reportsAtReturn(
  { brokers }: MetadataImage,
  partition: PartitionImage,
  nodeId: NodeId,
): Reports {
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

/** A registering broker's replica, with the reports that still hold. */
export interface ReturnReports {
  readonly partition: PartitionImage;
  /** Undefined if the broker has not reported the log. */
  readonly own: ReportedLog | undefined;
  /** The result of `reportsAtReturn`. */
  readonly others: Reports;
}

/**
 * Adds the broker's report if its replica counts as complete, or did so when it last reported. Any
 * other log may have missed a deletion. The replicas that were complete most recently come last.
 * @param isLeaving the replica stops counting as complete now
 */
export function withOwnReport(
  { others, own, partition }: ReturnReports,
  isLeaving: boolean,
): Reports {
  if (own === undefined) {
    return others;
  }
  const complete = completeReplicas(partition);
  if (complete.includes(own.nodeId)) {
    return isLeaving || complete.length > 1 ? [...others, own] : others;
  }
  return (partition.reportedLogs ?? [])
    .map((log) => (log.nodeId === own.nodeId ? own : log))
    .filter((log) => log === own || others.includes(log));
}

/** Returns the reports that stay when a comparison has chosen the leader. */
export function reportsAfterComparison(partition: PartitionImage, reports: Reports): Reports {
  const complete = completeReplicas(partition);
  const haveAllReturned = complete.every((nodeId) =>
    hasReported({ reportedLogs: reports }, nodeId),
  );
  return haveAllReturned ? reports.filter(({ nodeId }) => !complete.includes(nodeId)) : reports;
}

/**
 * Returns the reports after a change of the ISR.
 * @param areLogsFollowing the replicas follow a leader from now on, so all reports are out of date
 */
export function reportsAfterChange(
  before: PartitionImage,
  next: PartitionImage,
  areLogsFollowing: boolean,
): Reports | undefined {
  const hasSameStanding = ({ nodeId }: ReportedLog): boolean =>
    completeReplicas(before).includes(nodeId) === completeReplicas(next).includes(nodeId);
  return areLogsFollowing ? undefined : before.reportedLogs?.filter(hasSameStanding);
}

/** Returns the reports that the partition's record stores; undefined for none. */
export function reportsAfterElection(
  next: PartitionImage,
  minInsyncReplicas: () => number,
): Reports | undefined {
  const mayCommitAlone = (nodeId: NodeId): boolean =>
    nodeId === next.leader && next.isr.length === 1 && minInsyncReplicas() <= 1;
  const reports = next.reportedLogs?.filter(
    ({ nodeId }) => next.replicas.includes(nodeId) && !mayCommitAlone(nodeId),
  );
  if (reports === undefined || reports.length === 0) {
    return undefined;
  }
  const isOnePerReplica = new Set(reports.map(({ nodeId }) => nodeId)).size === reports.length;
  assertInvariant(isOnePerReplica, "a replica has at most one report", next);
  return reports;
}
