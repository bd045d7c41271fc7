// The rules of replication that the controller keeps: who may lead, who is in sync, and who else
// has everything that was committed (KIP-966). Every change of a partition's record goes through
// here. Pure.
//
// Invariants, which `assertSound` asserts for each change:
//   1. The leader is in sync, so the high watermark never passes its own log.
//   2. The replicas in sync and the eligible ones are replicas of the partition, and none is both.

import type { NodeId } from "@millrace/protocol";
import { assertInvariant } from "@millrace/runtime";
import {
  type BrokerImage,
  type MetadataImage,
  minInsyncReplicas,
  type PartitionImage,
  type ReportedLog,
  topicConfig,
} from "../image/metadata-image.js";
import type { MetadataRecord } from "../image/metadata-record.js";
import { type Fitness, fitnessLevels, fitnessOf } from "./fitness.js";
import { completeReplicas, without } from "./replica-sets.js";
import {
  hasReported,
  newestReported,
  reportsAfterChange,
  reportsAfterElection,
} from "./reported-logs.js";

/**
 * The change that a command requests for a partition. An omitted field stays, or follows from the
 * rest.
 */
export interface PartitionProposal {
  readonly replicas?: readonly NodeId[];
  readonly addingReplicas?: readonly NodeId[];
  readonly removingReplicas?: readonly NodeId[];
  readonly replicasWithLog?: readonly NodeId[];
  readonly isr?: readonly NodeId[];
  /** Replicas that lack committed records from now on: out of sync, and not eligible either. */
  readonly lost?: readonly NodeId[];
  /** Replicas that counted as lost, and have returned with every committed record. */
  readonly regained?: readonly NodeId[];
  /** The logs of restarted replicas, when a broker registers. */
  readonly reportedLogs?: readonly ReportedLog[];
  /** The partition's leader asks for the change, and has checked the replicas' logs. */
  readonly isByLeader?: boolean;
  /** It leads if it may. */
  readonly leader?: NodeId;
  /** The leader gets a new epoch even if it stays: it is a new incarnation. */
  readonly isNewLeadership?: boolean;
  /** The partition epoch grows in any case, so that an older proposal in flight is refused. */
  readonly isNewEpoch?: boolean;
  /**
   * If no other replica can lead, a live one that may lack committed records does, and those
   * records are lost.
   */
  readonly isUnclean?: boolean;
}

/** The context that the rules need besides the partition. */
export interface ReplicationRules {
  /** A replica leads only if no fitter one can. One that is down gets nothing to lead. */
  readonly fitnessOf: (nodeId: NodeId) => Fitness;
  readonly minInsyncReplicas: (partition: PartitionImage) => number;
  /** Whether the topic allows unclean elections. Default: none does. */
  readonly allowsUnclean?: (partition: PartitionImage) => boolean;
}

/** @param changed a broker as it is going to be */
export function replicationRules(image: MetadataImage, changed?: BrokerImage): ReplicationRules {
  const broker = (nodeId: NodeId): BrokerImage | undefined =>
    nodeId === changed?.nodeId ? changed : image.brokers.get(nodeId);
  return {
    fitnessOf: (nodeId) => fitnessOf(broker(nodeId)),
    minInsyncReplicas: (partition) => minInsyncReplicas(image, partition),
    allowsUnclean: ({ topicId }) =>
      allowsUnclean(topicConfig(image, image.topicsById.get(topicId)?.name ?? "")),
  };
}

/** Whether a topic with these entries elects an out-of-sync replica when no other can lead. */
export const allowsUnclean = (config: ReadonlyMap<string, string>): boolean =>
  config.get("unclean.leader.election.enable") === "true";

/**
 * Lists the changes among `records` that make a replica lead which may lack committed records.
 * @param regained the partitions whose new leader counted as lost, and has all of them
 */
export function* uncleanElections(
  image: MetadataImage,
  records: readonly MetadataRecord[],
  regained?: ReadonlySet<PartitionImage>,
): Iterable<{ readonly topic: string; readonly partition: number; readonly leader: NodeId }> {
  for (const { kind, body } of records) {
    if (kind === "partitionChange" && body.leader >= 0) {
      const { leader, partition } = body;
      const topic = image.topicsById.get(body.topicId);
      const before = topic?.partitions[partition];
      // A comparison of logs keeps the report of its loser. An unclean election keeps none.
      const isComplete =
        before !== undefined &&
        (completeReplicas(before).includes(leader) ||
          regained?.has(before) === true ||
          (hasReported(before, leader) && body.reportedLogs !== undefined));
      // A reassignment may hand over to a replica in the same change that adds it to the ISR.
      const hasCaughtUp = body.isr.length > 1 || body.replicas !== null;
      if (topic !== undefined && !isComplete && !hasCaughtUp) {
        yield { topic: topic.name, partition, leader };
      }
    }
  }
}

/** Returns the ISR without its unfit replicas, as far as enough others remain. */
export function withoutUnfit(
  rules: ReplicationRules,
  partition: PartitionImage,
  isr: readonly NodeId[],
): readonly NodeId[] {
  const staying = isr.filter((node) => rules.fitnessOf(node) !== "unfit");
  const areEnough = staying.length > 0 && staying.length >= rules.minInsyncReplicas(partition);
  return areEnough ? staying : isr;
}

/** The replicas that the partition has, or will have when its reassignment is done. */
export const goalOf = ({ replicas, removingReplicas }: PartitionImage): readonly NodeId[] =>
  without(replicas, removingReplicas);

export const isMoving = ({ addingReplicas, removingReplicas }: PartitionImage): boolean =>
  addingReplicas.length + removingReplicas.length > 0;

/** The wish that starts a reassignment, or gives the running one another goal. */
export function reassignmentTo(
  partition: PartitionImage,
  goal: readonly NodeId[],
): PartitionProposal {
  const original = without(partition.replicas, partition.addingReplicas);
  const leaving = without(original, goal);
  return {
    replicas: [...goal, ...leaving],
    addingReplicas: without(goal, original),
    removingReplicas: leaving,
  };
}

/**
 * A partition that is being changed: one copy, because a start elects the leaders of all
 * partitions.
 */
type Draft = { -readonly [Key in keyof PartitionImage]: PartitionImage[Key] };

const none: readonly NodeId[] = [];
/** A restarted replica may lack records. Until a leader has checked it, it only beats an unfit one. */
const RESTARTED_RANK = fitnessLevels.indexOf("unfit") - 0.5;

/** The partition after the change; the same object when nothing changes. */
export function changedPartition(
  rules: ReplicationRules,
  before: PartitionImage,
  proposed: PartitionProposal,
): PartitionImage {
  const next: Draft = { ...before };
  const { isr, lost = none, replicas, replicasWithLog = before.replicasWithLog } = proposed;
  next.replicasWithLog = replicasWithLog;
  next.isr = without(isr ?? before.isr, lost);
  if (replicas !== undefined) {
    const isReplica = (node: NodeId): boolean => replicas.includes(node);
    next.replicas = replicas;
    next.addingReplicas = proposed.addingReplicas ?? none;
    next.removingReplicas = proposed.removingReplicas ?? none;
    next.replicasWithLog = replicasWithLog.filter(isReplica);
    next.isr = next.isr.filter(isReplica);
  }
  finishReassignment(rules, next);
  const members = [...completeReplicas(before), ...(proposed.regained ?? none)];
  next.eligibleLeaderReplicas = without(eligibleReplicas(rules, members, next), lost);
  next.reportedLogs =
    proposed.reportedLogs ?? reportsAfterChange(before, next, proposed.isByLeader === true);
  elect(rules, next, proposed);
  // An unclean election may have made the last of the new replicas the only one in sync.
  if (finishReassignment(rules, next)) {
    next.eligibleLeaderReplicas = eligibleReplicas(rules, next.eligibleLeaderReplicas, next);
    elect(rules, next, {});
  }
  next.reportedLogs = reportsAfterElection(next, () => rules.minInsyncReplicas(next));
  const isNewLeader = next.leader !== before.leader || proposed.isNewLeadership === true;
  if (!isNewLeader && proposed.isNewEpoch !== true && isSame(before, next)) {
    return before;
  }
  next.leaderEpoch += isNewLeader ? 1 : 0;
  next.partitionEpoch += 1;
  assertSound(next);
  return next;
}

function assertSound(partition: PartitionImage): void {
  const { eligibleLeaderReplicas: eligible, isr, leader, replicas } = partition;
  const isReplica = (node: NodeId): boolean => replicas.includes(node);
  assertInvariant(leader < 0 || isr.includes(leader), "the leader is in sync", partition);
  assertInvariant(isr.every(isReplica), "only replicas are in sync", partition);
  const areOutside = eligible.every((node) => isReplica(node) && !isr.includes(node));
  assertInvariant(areOutside, "eligible replicas are replicas outside the ISR", partition);
}

/** The record that makes the change; none when nothing changes. */
export function partitionChanges(
  before: PartitionImage,
  after: PartitionImage,
): readonly MetadataRecord[] {
  if (after === before) {
    return [];
  }
  const { replicas, replicasWithLog } = after;
  return [
    {
      kind: "partitionChange",
      body: {
        ...after,
        replicas: isEqual(before.replicas, replicas) ? null : replicas,
        replicasWithLog: isEqual(before.replicasWithLog, replicasWithLog) ? null : replicasWithLog,
      },
    },
  ];
}

/**
 * The records that change every partition of the cluster as `wishOf` specifies; undefined leaves it
 * as it is.
 */
export function* changePartitions(
  image: MetadataImage,
  rules: ReplicationRules,
  wishOf: (partition: PartitionImage) => PartitionProposal | undefined,
): Generator<MetadataRecord, void, undefined> {
  for (const { partitions } of image.topicsById.values()) {
    for (const partition of partitions) {
      const proposed = wishOf(partition);
      if (proposed !== undefined) {
        yield* partitionChanges(partition, changedPartition(rules, partition, proposed));
      }
    }
  }
}

/**
 * Old replicas go when all new ones are in sync, and enough of those that stay. Returns whether
 * they went.
 */
function finishReassignment(rules: ReplicationRules, next: Draft): boolean {
  const { replicas, addingReplicas, removingReplicas, isr, replicasWithLog } = next;
  if (addingReplicas.length === 0 && removingReplicas.length === 0) {
    return false;
  }
  const finished: PartitionImage = {
    ...next,
    replicas: without(replicas, removingReplicas),
    isr: without(isr, removingReplicas),
    replicasWithLog: without(replicasWithLog, removingReplicas),
    addingReplicas: none,
    removingReplicas: none,
  };
  const isDone =
    addingReplicas.every((node) => isr.includes(node)) &&
    finished.isr.length >= rules.minInsyncReplicas(finished);
  if (isDone) {
    Object.assign(next, finished);
  }
  return isDone;
}

/**
 * Replicas that left the ISR stay eligible while it is below `min.insync.replicas`: the high
 * watermark does not move then, so they miss no committed record.
 * @param members were in sync or eligible before
 */
function eligibleReplicas(
  rules: ReplicationRules,
  members: readonly NodeId[],
  next: PartitionImage,
): readonly NodeId[] {
  const { isr, replicas } = next;
  return isr.length >= rules.minInsyncReplicas(next)
    ? none
    : replicas.filter((node) => members.includes(node) && !isr.includes(node));
}

/**
 * The leader stays while it is in sync, unless a fitter replica is in sync too. Without any in
 * sync, one that is eligible leads.
 */
function elect(rules: ReplicationRules, next: Draft, proposed: PartitionProposal): void {
  const { leader, replicas, isr, eligibleLeaderReplicas: eligible } = next;
  const mayLead = (node: NodeId): boolean => rules.fitnessOf(node) !== "down";
  // A leader that is about to stop keeps its place until its controlled shutdown takes it.
  const rankOf = (node: NodeId): number => {
    const rank = fitnessLevels.indexOf(rules.fitnessOf(node));
    return mayLead(node) ? Math.max(rank, hasReported(next, node) ? RESTARTED_RANK : 0) : 0;
  };
  const first = (nodes: readonly NodeId[], isAllowed: (node: NodeId) => boolean) =>
    nodes.filter(isAllowed).sort((one, other) => rankOf(one) - rankOf(other))[0];
  const inSync = first(
    [proposed.leader ?? leader, leader, ...replicas],
    (node) => isr.includes(node) && (node === leader || mayLead(node)),
  );
  if (inSync !== undefined) {
    next.leader = inSync;
    return;
  }
  // Only an operator elects a half-made copy: that ends the move, and deletes the complete replica.
  const unclean = proposed.isUnclean === true ? replicas : without(replicas, next.addingReplicas);
  const mayTakeOver = (node: NodeId): boolean => unclean.includes(node) && mayLead(node);
  const hasLog = (node: NodeId): boolean => next.replicasWithLog.includes(node) && mayLead(node);
  const other =
    first(replicas, (node) => eligible.includes(node) && mayLead(node)) ??
    (proposed.isUnclean === true || rules.allowsUnclean?.(next) === true
      ? (newestReported(next, mayTakeOver) ?? first(unclean, hasLog) ?? first(unclean, mayLead))
      : undefined);
  next.leader = other ?? -1;
  if (other !== undefined) {
    next.reportedLogs = reportsAfterChange(next, next, !eligible.includes(other));
    next.isr = [other];
    next.eligibleLeaderReplicas = eligibleReplicas(rules, [...isr, ...eligible], next);
  }
}

export const isEqual = <Item>(one: readonly Item[], other: readonly Item[]): boolean =>
  one === other ||
  (one.length === other.length && one.every((item, index) => item === other[index]));

function isSame(one: PartitionImage, other: PartitionImage): boolean {
  return (
    isEqual(one.replicas, other.replicas) &&
    isEqual(one.isr, other.isr) &&
    isEqual(one.eligibleLeaderReplicas, other.eligibleLeaderReplicas) &&
    isEqual(one.addingReplicas, other.addingReplicas) &&
    isEqual(one.removingReplicas, other.removingReplicas) &&
    isEqual(one.replicasWithLog, other.replicasWithLog) &&
    isEqual(one.reportedLogs ?? [], other.reportedLogs ?? [])
  );
}
