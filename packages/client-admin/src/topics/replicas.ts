// Where replicas are, and who leads: what operators change, and how the responses read.

import type { NodeId } from "@millrace/protocol";
import { isMillraceError } from "@millrace/protocol";
import { type AdminContext, askController, type CallOptions, call } from "../calls/call.js";
import { type ItemResult, outcomeOf, resultOf } from "../calls/item-outcomes.js";

/** A partition that an election or a reassignment is about. */
export interface PartitionName {
  readonly topic: string;
  readonly partition: number;
}

/** A partition after an election. */
export interface ElectedLeader extends PartitionName {
  /** It leads now. */
  readonly leaderId: NodeId;
}

export interface ElectLeadersOptions extends CallOptions {
  /** Default: all topics. */
  readonly topics?: readonly string[] | undefined;
  /** Default: all partitions of `topics`; takes one topic. */
  readonly partitions?: readonly number[] | undefined;
}

/** Where a partition's replicas shall be. */
export interface PartitionReassignment {
  readonly partition: number;
  /** Brokers, the preferred leader first; null cancels the reassignment under way. */
  readonly replicas: readonly NodeId[] | null;
}

/** @param electionType "unclean" loses records that the new leader lacks */
export async function electLeaders(
  context: AdminContext,
  electionType: "preferred" | "unclean",
  options: ElectLeadersOptions,
): Promise<readonly ItemResult<ElectedLeader>[]> {
  const { topics = null, partitions = null } = options;
  const request = { electionType, topics: topics?.map((name) => ({ name, partitions })) ?? null };
  const response = await askController(context, "electLeaders", request, options);
  context.client.metadata.invalidate("leaders were elected");
  return response.partitions.map((item) => {
    const { name: topic, partition, leaderId } = item;
    const details = { topic, partition };
    return resultOf(
      `${topic}-${partition}`,
      outcomeOf(item, details, () => ({ ...details, leaderId })),
    );
  });
}

/** Resolves when the reassignment has started. @throws MillraceError the topic's error */
export async function alterReplicationFactor(
  context: AdminContext,
  request: { readonly topic: string; readonly replicationFactor: number },
  options: CallOptions,
): Promise<void> {
  const { topic: name, replicationFactor } = request;
  const [result] = await reassign(context, { name, replicationFactor, partitions: [] }, options);
  if (result?.ok === false) {
    throw result.error;
  }
}

/** Returns one result per partition, in order, once the reassignment has started. */
export function alterPartitionReassignments(
  context: AdminContext,
  request: { readonly topic: string; readonly partitions: readonly PartitionReassignment[] },
  options: CallOptions,
): Promise<readonly ItemResult<PartitionName>[]> {
  const { topic: name, partitions } = request;
  return reassign(context, { name, replicationFactor: -1, partitions }, options);
}

async function reassign(
  context: AdminContext,
  topic: {
    readonly name: string;
    readonly replicationFactor: number;
    readonly partitions: readonly PartitionReassignment[];
  },
  options: CallOptions,
): Promise<readonly ItemResult<PartitionName>[]> {
  const request = { topics: [topic] };
  const response = await askController(context, "alterPartitionReassignments", request, options);
  return response.partitions.map((item) => {
    const details = { topic: item.name, partition: item.partition };
    const name = item.partition < 0 ? item.name : `${item.name}-${item.partition}`;
    return resultOf(
      name,
      outcomeOf(item, details, () => details),
    );
  });
}

/** Returns how many partitions are moving away. */
export async function drainBroker(
  context: AdminContext,
  request: { readonly nodeId: NodeId; readonly isDraining: boolean },
  options: CallOptions,
): Promise<number> {
  return (await askController(context, "drainBroker", request, options)).partitionCount;
}

export function unregisterBroker(
  context: AdminContext,
  nodeId: NodeId,
  options: CallOptions,
): Promise<void> {
  return call(context, options, async (attempt) => {
    const body = { nodeId, timeoutMs: Math.ceil(attempt.timeoutMs) };
    try {
      await context.client.request("controller", "unregisterBroker", body, attempt);
    } catch (error) {
      // An earlier attempt removed it, and its response got lost.
      const isGone = isMillraceError(error) && error.code === "BROKER_ID_NOT_REGISTERED";
      if (!attempt.isRepeated || !isGone) {
        throw error;
      }
    }
  });
}
