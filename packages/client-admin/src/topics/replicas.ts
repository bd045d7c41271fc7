// Where replicas are, and who leads: what operators change, and how the responses read.

import type { Duration } from "@millrace/client-core";
import type { NodeId } from "@millrace/protocol";
import { isMillraceError } from "@millrace/protocol";
import {
  type AdminContext,
  type CallOptions,
  call,
  type ItemResult,
  outcomeOf,
  resultOf,
} from "../calls/item-outcomes.js";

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

export interface ElectLeadersOptions<Time = number> extends CallOptions<Time> {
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
export function electLeaders(
  context: AdminContext,
  electionType: "preferred" | "unclean",
  options: ElectLeadersOptions<Duration>,
): Promise<readonly ItemResult<ElectedLeader>[]> {
  const { topics = null, partitions = null } = options;
  return call(context, options, async (attempt) => {
    const body = {
      electionType,
      topics: topics?.map((name) => ({ name, partitions })) ?? null,
      timeoutMs: Math.ceil(attempt.timeoutMs),
    };
    const answer = await context.client.request("controller", "electLeaders", body, attempt);
    context.client.metadata.invalidate("leaders were elected");
    return answer.body.partitions.map((item) => {
      const { name: topic, partition, leaderId } = item;
      const details = { topic, partition };
      return resultOf(
        `${topic}-${partition}`,
        outcomeOf(item, details, () => ({ ...details, leaderId })),
      );
    });
  });
}

/** Resolves when the reassignment has started. @throws MillraceError the topic's error */
export function alterReplicationFactor(
  context: AdminContext,
  request: { readonly topic: string; readonly replicationFactor: number },
  options: CallOptions<Duration>,
): Promise<void> {
  const { topic: name, replicationFactor } = request;
  return reassign(context, { name, replicationFactor, partitions: [] }, options).then(
    ([result]) => {
      if (result?.ok === false) {
        throw result.error;
      }
    },
  );
}

/** Returns one result per partition, in order, once the reassignment has started. */
export function alterPartitionReassignments(
  context: AdminContext,
  request: { readonly topic: string; readonly partitions: readonly PartitionReassignment[] },
  options: CallOptions<Duration>,
): Promise<readonly ItemResult<PartitionName>[]> {
  const { topic: name, partitions } = request;
  return reassign(context, { name, replicationFactor: -1, partitions }, options);
}

function reassign(
  context: AdminContext,
  topic: {
    readonly name: string;
    readonly replicationFactor: number;
    readonly partitions: readonly PartitionReassignment[];
  },
  options: CallOptions<Duration>,
): Promise<readonly ItemResult<PartitionName>[]> {
  return call(context, options, async (attempt) => {
    const body = { topics: [topic], timeoutMs: Math.ceil(attempt.timeoutMs) };
    const answer = await context.client.request(
      "controller",
      "alterPartitionReassignments",
      body,
      attempt,
    );
    return answer.body.partitions.map((item) => {
      const details = { topic: item.name, partition: item.partition };
      const name = item.partition < 0 ? item.name : `${item.name}-${item.partition}`;
      return resultOf(
        name,
        outcomeOf(item, details, () => details),
      );
    });
  });
}

/** Returns how many partitions are moving away. */
export function drainBroker(
  context: AdminContext,
  request: { readonly nodeId: NodeId; readonly isDraining: boolean },
  options: CallOptions<Duration>,
): Promise<number> {
  return call(context, options, async (attempt) => {
    const body = { ...request, timeoutMs: Math.ceil(attempt.timeoutMs) };
    const answer = await context.client.request("controller", "drainBroker", body, attempt);
    return answer.body.partitionCount;
  });
}

export function unregisterBroker(
  context: AdminContext,
  nodeId: NodeId,
  options: CallOptions<Duration>,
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
