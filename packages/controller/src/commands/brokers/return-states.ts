// A replica whose broker registers is in one of these states. The first row that fits counts.
// *Complete* means in sync or eligible.
//
//   state      when                                                   then
//   outrun     It is the last complete one, it may have lost          It leaves, and the longest logs
//              records, and a reported log continues its own.         become complete.
//   gone       Its log is missing, or the disk is another one.        It leaves.
//   suspect    Its log is not `whole`, and others are complete.       It leaves, and its report stays.
//   regained   It had the last complete log, on this very disk.       It is complete again.
//   complete   It was complete.                                       It is compared with the complete
//                                                                     ones that have returned.
//   behind     It was not complete.                                   It catches up.
//
// A broker that is alone goes on with what it has, so none of its replicas is gone or suspect.
//
// Invariants, which `assertTransition` asserts:
//   1. A replica that leaves is not complete afterwards, unless an unclean election has picked it.
//   2. Only the state `gone` takes the last complete replica from a partition.
//   3. A replica that is behind becomes complete only by an unclean election.

import type { NodeId } from "@millrace/protocol";
import { assertInvariant } from "@millrace/runtime";
import type { BrokerImage, MetadataImage, PartitionImage } from "../../image/metadata-image.js";
import { isStrandedOn } from "../../partitions/former-disks.js";
import {
  changedPartition,
  isEqual,
  type PartitionProposal,
  type ReplicationRules,
} from "../../partitions/partition-state.js";
import { completeReplicas, without } from "../../partitions/replica-sets.js";
import {
  hasReported,
  type ReturnReports,
  reportsAtReturn,
  withOwnReport,
} from "../../partitions/reported-logs.js";
import { compareComplete, longerReplicas } from "./compare-logs.js";
import type { ReturnedLog } from "./disk-state.js";

export type ReturnState = "outrun" | "gone" | "suspect" | "regained" | "complete" | "behind";

export interface ReturningReplica {
  readonly image: MetadataImage;
  /** The new incarnation. */
  readonly broker: BrokerImage;
  readonly rules: ReplicationRules;
  readonly partition: PartitionImage;
  readonly log: ReturnedLog;
}

interface Facts extends ReturningReplica, ReturnReports {
  /** The replicas that take its place in the state `outrun`. */
  readonly longer: readonly NodeId[];
}

export interface Transition {
  readonly state: ReturnState;
  /** Whether the replica had the only complete log, and this disk still has that log. */
  readonly wasLast: boolean;
  readonly after: PartitionImage;
}

const transitions: Record<ReturnState, (facts: Facts) => PartitionProposal | undefined> = {
  outrun: leave,
  gone: leave,
  suspect: leave,
  regained: (facts) => ({
    regained: [facts.broker.nodeId],
    reportedLogs: withOwnReport(facts, false),
  }),
  complete: compare,
  behind: stay,
};

/** Returns the replica's state, and the partition after the broker's registration. */
export function transitionOf(replica: ReturningReplica): Transition {
  const { facts, state, wasLast } = classify(replica);
  const { partition, rules } = replica;
  const proposed = transitions[state](facts);
  const after = proposed === undefined ? partition : changedPartition(rules, partition, proposed);
  assertTransition(replica, state, after);
  return { state, wasLast, after };
}

function classify(replica: ReturningReplica): Omit<Transition, "after"> & { facts: Facts } {
  const { broker, image, log, partition } = replica;
  const { brokerEpoch, directoryId, nodeId } = broker;
  const complete = completeReplicas(partition);
  const hasOthers = complete.some((node) => node !== nodeId);
  const isRegained =
    log.condition !== "missing" && complete.length === 0 && isStrandedOn(image, broker, partition);
  const isNewDisk = image.brokers.get(nodeId)?.directoryId !== directoryId;
  const isGone = !isRegained && (isNewDisk || log.condition === "missing");
  const isLast = isRegained || (complete.length > 0 && !hasOthers);
  const end = isGone || partition.replicas.length === 1 ? undefined : log.end;
  const own = end && { nodeId, brokerEpoch, ...end };
  const reports = { partition, own, others: reportsAtReturn(image, partition, nodeId) };
  const longer = isLast && mayBeShorter(replica, reports) ? longerReplicas(reports) : [];
  const isAlone = image.brokers.size === (image.brokers.has(nodeId) ? 1 : 0);
  const rows: readonly (readonly [ReturnState, boolean])[] = [
    ["outrun", longer.length > 0],
    ["gone", isGone && !isAlone],
    ["suspect", log.condition !== "whole" && hasOthers && !isAlone],
    ["regained", isRegained],
    ["complete", complete.includes(nodeId)],
  ];
  const [state] = rows.find(([, fits]) => fits) ?? ["behind"];
  return { state, wasLast: isLast && !isGone, facts: { ...replica, ...reports, longer } };
}

/** The winner of a comparison keeps its report until it leads, and is compared again until then. */
function mayBeShorter(
  { broker, log }: ReturningReplica,
  { own, partition }: ReturnReports,
): boolean {
  const isComparable = own !== undefined || log.condition === "quarantined";
  const isInDoubt = log.isDiskInDoubt || log.condition === "doubtful";
  return hasReported(partition, broker.nodeId) || (isInDoubt && isComparable);
}

function leave(facts: Facts): PartitionProposal {
  const { broker, longer, partition } = facts;
  // The winners are listed now, so that one that returns without its log reports it as missing.
  const listed = [...without(partition.replicasWithLog, [broker.nodeId, ...longer]), ...longer];
  const reportedLogs = withOwnReport(facts, true);
  return { lost: [broker.nodeId], regained: longer, replicasWithLog: listed, reportedLogs };
}

function compare(facts: Facts): PartitionProposal | undefined {
  const { broker, own, partition, rules } = facts;
  if (own === undefined || partition.leader === -1 || broker.isFenced) {
    return stay(facts);
  }
  const isNewLeadership = partition.leader === broker.nodeId;
  return { ...compareComplete(rules, facts, own), isNewLeadership };
}

/** A leader gets a new epoch, and a partition without one has an election. */
function stay(facts: Facts): PartitionProposal | undefined {
  const { broker, partition } = facts;
  const reportedLogs = withOwnReport(facts, false);
  if (broker.isFenced) {
    return { isr: without(partition.isr, [broker.nodeId]), reportedLogs };
  }
  const isNewLeadership = partition.leader === broker.nodeId;
  const isChanged = isNewLeadership || !isEqual(reportedLogs, partition.reportedLogs ?? []);
  return isChanged || partition.leader === -1 ? { reportedLogs, isNewLeadership } : undefined;
}

function assertTransition(
  { broker, partition, rules }: ReturningReplica,
  state: ReturnState,
  after: PartitionImage,
): void {
  if (after === partition) {
    return;
  }
  const complete = completeReplicas(after);
  const staysOut = !complete.includes(broker.nodeId) || rules.allowsUnclean?.(after) === true;
  const details = { state, partition, after };
  if (transitions[state] === leave || state === "behind") {
    assertInvariant(staysOut, "a replica that may lack records is not complete", details);
  }
  if (state !== "gone") {
    const keepsOne = complete.length > 0 || completeReplicas(partition).length === 0;
    assertInvariant(keepsOne, "a partition keeps a complete replica", details);
  }
}
