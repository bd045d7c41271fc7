// The balance of a cluster, and the calls that direct its balancer.

import type { NodeId } from "@millrace/protocol";
import { type AdminContext, askController, type CallOptions, call } from "../calls/call.js";

/** The load of one broker. */
export interface BrokerLoad {
  readonly nodeId: NodeId;
  /** `ready`, `settling` (it started recently), `away`, `dead` or `draining`. */
  readonly state: string;
  readonly replicas: number;
  readonly leaders: number;
  /** The size of its logs; -1: unknown. */
  readonly bytes: number;
  /** The used part of its disk, other files included; -1: unknown. */
  readonly diskUsedPercent: number;
}

/** A change of a partition's replicas. Both lists begin with the preferred leader. */
export interface PartitionMove {
  readonly topic: string;
  readonly partition: number;
  readonly from: readonly NodeId[];
  readonly to: readonly NodeId[];
  /** The bytes to copy in all. */
  readonly bytes: number;
}

/** A running move, started by the balancer or by an operator. */
export interface RunningMove extends PartitionMove {
  readonly copiedBytes: number;
}

/** A move that has not started. */
export interface PlannedMove extends PartitionMove {
  /** `full-disk`, `repair`, `racks`, `replicas`, `bytes` or `leaders`. */
  readonly reason: string;
}

/** The load of the brokers, and the moves that even it out. */
export interface BalanceDescription {
  /** `once`: the balancer is off, but works until a requested rebalance is complete. */
  readonly mode: "on" | "off" | "once";
  /** The reason why moves wait; null: they do not. */
  readonly waitReason: string | null;
  readonly brokers: readonly BrokerLoad[];
  /** The first 1,000 of `runningCount`. */
  readonly running: readonly RunningMove[];
  readonly runningCount: number;
  /** The first 1,000 of `plannedCount`. In the mode `off`, only `rebalance` starts them. */
  readonly planned: readonly PlannedMove[];
  readonly plannedCount: number;
  readonly plannedBytes: number;
  /** The partitions that were placed by hand, which the balancer does not move. */
  readonly pinned: readonly { readonly topic: string; readonly partitions: readonly number[] }[];
}

/** The options of `Admin.rebalance`. */
export interface RebalanceOptions extends CallOptions {
  /** Returns the plan and changes nothing. */
  readonly dryRun?: boolean | undefined;
  /** Withdraws a requested rebalance. Running moves finish. */
  readonly cancel?: boolean | undefined;
}

export function describeBalance(
  context: AdminContext,
  options: CallOptions,
): Promise<BalanceDescription> {
  return call(context, options, async (attempt) => {
    const { body } = await context.client.request("controller", "describeBalance", {}, attempt);
    return body;
  });
}

export async function rebalance(
  context: AdminContext,
  options: RebalanceOptions,
): Promise<BalanceDescription> {
  if (options.dryRun === true) {
    return describeBalance(context, options);
  }
  const request = { isWanted: options.cancel !== true };
  return (await askController(context, "rebalance", request, options)).balance;
}

export async function spreadTopic(
  context: AdminContext,
  topic: string,
  options: CallOptions,
): Promise<readonly number[]> {
  return (await askController(context, "spreadTopic", { topic }, options)).partitions;
}

/** The options of `Admin.unpinPartitions`. */
export interface UnpinOptions extends CallOptions {
  /** Default: all partitions of the topic. */
  readonly partitions?: readonly number[] | undefined;
}

export async function unpinPartitions(
  context: AdminContext,
  topic: string,
  options: UnpinOptions,
): Promise<readonly number[]> {
  const request = { topic, partitions: options.partitions ?? null };
  return (await askController(context, "unpinPartitions", request, options)).partitions;
}
