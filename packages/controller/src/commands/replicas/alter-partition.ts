// The replicas' reports to the controller: a leader reports the ISR, and any replica that its log
// exists. Only leaders see how far the others are, and only the controller knows which of the
// others are there.

import type { NodeId } from "@millrace/protocol";
import {
  type MetadataImage,
  minInsyncReplicas,
  type PartitionImage,
} from "../../image/metadata-image.js";
import type { MetadataRecord } from "../../image/metadata-record.js";
import { isSound, mayJoinIsr, takesRecords } from "../../partitions/fitness.js";
import {
  changedPartition,
  partitionChanges,
  replicationRules,
  withoutUnfit,
} from "../../partitions/partition-state.js";
import { completeReplicas, without } from "../../partitions/replica-sets.js";
import { type BrokerIncarnation, incarnationOf } from "../brokers/broker-session.js";
import type { PartitionsOfTopic } from "../brokers/disk-state.js";
import {
  type CommandContext,
  type CommandOutcome,
  failure,
  type ItemResult,
  success,
} from "../command.js";
import { balanceTimer } from "./elect-leaders.js";

/** The leader's own incarnation, and what it wants. */
export interface AlterPartitionRequest extends BrokerIncarnation {
  readonly partitions: readonly IsrProposal[];
}

export interface IsrProposal {
  readonly topicId: string;
  readonly partition: number;
  readonly leaderEpoch: number;
  /** The partition epoch that the leader's request is based on. */
  readonly partitionEpoch: number;
  /**
   * The proposed in-sync replicas, each with the incarnation that caught up: a newer one may have lost
   * what the older had (KIP-903). A leader with a damaged or shorter log leaves itself out, and one of
   * the others is elected. An empty list elects an eligible replica.
   */
  readonly isr: readonly BrokerIncarnation[];
  /**
   * Replicas whose logs are corrupt, or lack committed records. They are not eligible either.
   * Default none.
   */
  readonly damaged?: readonly NodeId[];
}

/** In the order of the request. The new state is in the metadata. */
export interface AlteredPartition extends ItemResult {
  readonly topicId: string;
  readonly partition: number;
}

export function alterPartition(
  image: MetadataImage,
  request: AlterPartitionRequest,
  context: CommandContext,
): CommandOutcome<readonly AlteredPartition[]> {
  const leader = incarnationOf(image, request);
  if ("error" in leader) {
    return leader;
  }
  const rules = replicationRules(image);
  const records: MetadataRecord[] = [];
  const changed = new Map<PartitionImage, PartitionImage>();
  const response = request.partitions.map((proposal): AlteredPartition => {
    const { topicId, partition: number } = proposal;
    const partition = image.topicsById.get(topicId)?.partitions[number];
    const result =
      partition === undefined || changed.has(partition)
        ? failure("UNKNOWN_TOPIC_OR_PARTITION", `no partition ${topicId}-${number}, or named twice`)
        : (proposalProblem(image, { partition, proposal, leaderId: request.nodeId }) ??
          prematureRemoval(image, { partition, proposal }, context));
    if (partition !== undefined && result === undefined) {
      const isr = proposal.isr.map(({ nodeId }) => nodeId);
      const { damaged = [] } = proposal;
      const lost = isr.includes(request.nodeId) ? damaged : [request.nodeId, ...damaged];
      const proposed = {
        isr: withoutUnfit(rules, partition, without(isr, lost)),
        lost,
        isNewEpoch: true,
        isByLeader: true,
      };
      const after = changedPartition(rules, partition, proposed);
      changed.set(partition, after);
      records.push(...partitionChanges(partition, after));
    }
    return { ...(result ?? success), topicId, partition: number };
  });
  return { ok: true, records, response, timers: balanceTimer(changed.values(), context) };
}

function proposalProblem(
  image: MetadataImage,
  {
    partition,
    proposal,
    leaderId,
  }: {
    readonly partition: PartitionImage;
    readonly proposal: IsrProposal;
    readonly leaderId: NodeId;
  },
): ItemResult | undefined {
  const { leader, leaderEpoch, partitionEpoch, replicas, isr } = partition;
  if (leader !== leaderId || leaderEpoch !== proposal.leaderEpoch) {
    return failure("FENCED_LEADER_EPOCH", `broker ${leader} leads since epoch ${leaderEpoch}`);
  }
  if (partitionEpoch !== proposal.partitionEpoch) {
    return failure("INVALID_UPDATE_VERSION", `the partition is at epoch ${partitionEpoch}`);
  }
  const nodes = proposal.isr.map(({ nodeId }) => nodeId);
  if (new Set(nodes).size !== nodes.length) {
    return failure("INVALID_REQUEST", "each replica is in sync once");
  }
  const lost = [leaderId, ...(proposal.damaged ?? [])];
  const mayInherit = (nodeId: NodeId): boolean =>
    !lost.includes(nodeId) && takesRecords(image.brokers.get(nodeId));
  if (nodes.length === 0 && !completeReplicas(partition).some(mayInherit)) {
    return failure("INELIGIBLE_REPLICA", "no other replica that has all records is there");
  }
  const isBelowMinimum = isr.length < minInsyncReplicas(image, partition);
  const ineligible = proposal.isr.find(({ nodeId, brokerEpoch }) => {
    const broker = image.brokers.get(nodeId);
    const isLive =
      broker?.brokerEpoch === brokerEpoch &&
      (isr.includes(nodeId) || mayJoinIsr(image, partition, nodeId, isBelowMinimum));
    return !replicas.includes(nodeId) || !isLive;
  });
  return ineligible === undefined
    ? undefined
    : failure(
        "INELIGIBLE_REPLICA",
        `broker ${ineligible.nodeId} is not a replica, or is no longer registered with epoch ${ineligible.brokerEpoch}`,
      );
}

/**
 * A follower that cannot reach its leader falls behind, although the fault may be the leader's. It
 * stays in the ISR until the controller has decided which of the two is unfit, so that it can still
 * take over.
 */
function prematureRemoval(
  { brokers }: MetadataImage,
  { partition, proposal }: { readonly partition: PartitionImage; readonly proposal: IsrProposal },
  { doubts }: CommandContext,
): ItemResult | undefined {
  const { isr, leader } = partition;
  const named = [...proposal.isr.map(({ nodeId }) => nodeId), ...(proposal.damaged ?? []), leader];
  const follower = without(isr, named).find(
    (nodeId) => isSound(brokers.get(nodeId)) && doubts?.isLinkInDoubt(nodeId, leader) === true,
  );
  return follower === undefined || !isSound(brokers.get(leader))
    ? undefined
    : failure(
        "INELIGIBLE_REPLICA",
        `broker ${follower} stays in sync until it is known whether it can reach broker ${leader}`,
      );
}

export interface ConfirmLogsRequest extends BrokerIncarnation {
  readonly topics: readonly PartitionsOfTopic[];
}

/**
 * The logs of these partitions exist on the broker's disk. If one is missing at a later start, it
 * was lost.
 */
export function confirmLogs(
  image: MetadataImage,
  request: ConfirmLogsRequest,
): CommandOutcome<null> {
  const { nodeId } = request;
  const broker = incarnationOf(image, request);
  if ("error" in broker) {
    return broker;
  }
  const rules = replicationRules(image);
  const records = request.topics.flatMap(({ topicId, partitions }) =>
    [...new Set(partitions)].flatMap((number) => {
      const partition = image.topicsById.get(topicId)?.partitions[number];
      if (!partition?.replicas.includes(nodeId) || partition.replicasWithLog.includes(nodeId)) {
        return [];
      }
      const replicasWithLog = [...partition.replicasWithLog, nodeId];
      return partitionChanges(partition, changedPartition(rules, partition, { replicasWithLog }));
    }),
  );
  return { ok: true, records, response: null, isDivisible: true };
}
