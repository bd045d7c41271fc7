// Lowers `--nodes` while the broker serves. Every step can be repeated, so the next start continues
// an interrupted removal.

import { setTimeout as sleep } from "node:timers/promises";
import type { ClusterMetadata } from "@millrace/controller";
import { stopObstacles } from "@millrace/controller";
import type { NodeId } from "@millrace/protocol";
import type { ServerRuntime } from "@millrace/runtime";
import { deleteNodeDirectory, isMarkedLeaving, markLeaving } from "./host-directory.js";

const POLL_MS = 200;
const work = { operation: "lowering --nodes" };

export interface FurtherNode {
  /** The node's position on its host, which names its folder. */
  readonly index: number;
  readonly nodeId: NodeId;
  /** Stops the node for good. */
  stop(): Promise<void>;
}

export interface RetireOptions {
  /** The first node's view of the metadata. */
  readonly controller: ClusterMetadata;
  readonly runtime: Pick<ServerRuntime, "logger" | "stalls">;
  readonly dataDirectory: string;
  readonly nodes: readonly FurtherNode[];
  /** The number of nodes that stay, including the first. */
  readonly count: number;
  readonly signal: AbortSignal;
}

/** Resolves when only `count` nodes are left. Rejects only when the signal aborts. */
export async function retireNodes(options: RetireOptions): Promise<void> {
  const { count, dataDirectory, nodes, runtime } = options;
  const leaving = nodes.filter(({ index }) => index >= count).reverse();
  for (const node of nodes.filter(({ index }) => index < count)) {
    await until(options, () => cancelRemoval(options, node));
  }
  for (const node of leaving) {
    runtime.logger.info({ broker: node.nodeId }, "--nodes is lower; draining a node");
    await until(options, () => drain(options, node));
  }
  for (const node of leaving) {
    await until(options, () => release(options, node));
    await node.stop();
    await until(options, async () => {
      const isForgotten = await unregister(options, node);
      if (isForgotten) {
        await deleteNodeDirectory(dataDirectory, node.index);
      }
      return isForgotten;
    });
    runtime.logger.info({ broker: node.nodeId, nodes: node.index }, "a node is removed");
  }
}

/** Repeats a step until it returns true. A lasting failure appears in the log and in health. */
async function until(options: RetireOptions, step: () => Promise<boolean>): Promise<void> {
  const { runtime, signal } = options;
  for (;;) {
    signal.throwIfAborted();
    try {
      const isDone = await step();
      runtime.stalls?.resolved(work);
      if (isDone) {
        return;
      }
    } catch (error) {
      runtime.stalls?.retrying(work, error);
    }
    await sleep(POLL_MS, undefined, { signal });
  }
}

/** The mark tells an interrupted removal from a drain that an operator began. */
async function cancelRemoval(options: RetireOptions, node: FurtherNode): Promise<true> {
  const { controller, dataDirectory } = options;
  if (isMarkedLeaving(dataDirectory, node.index)) {
    await controller.submit("drainBroker", { nodeId: node.nodeId, isDraining: false });
    await markLeaving(dataDirectory, node.index, false);
  }
  return true;
}

async function drain(options: RetireOptions, { index, nodeId }: FurtherNode): Promise<true> {
  await markLeaving(options.dataDirectory, index, true);
  await options.controller.submit("drainBroker", { nodeId, isDraining: true });
  return true;
}

/** Returns whether the cluster needs neither the node's replicas nor its vote. */
async function release(options: RetireOptions, { nodeId }: FurtherNode): Promise<boolean> {
  const { controller, nodes } = options;
  const { image } = controller;
  if (image.brokers.get(nodeId)?.isDraining === false) {
    throw new Error(
      `the drain of broker ${nodeId} was cancelled: restart with the former --nodes, or continue it (millrace brokers drain ${nodeId})`,
    );
  }
  const voters = image.voters.map((voter) => voter.nodeId);
  const first = image.brokers.get(controller.nodeId);
  // A single vote belongs to the first node, which stays whatever --nodes is.
  if (first && voters.length === 1 && nodes.some((node) => voters.includes(node.nodeId))) {
    const voter = { nodeId: first.nodeId, directoryId: first.directoryId };
    await controller.submit("alterVoters", { voters: [voter] });
    return false;
  }
  const question = {
    nodeIds: [nodeId],
    goal: "remove",
    controllerId: controller.controllerId,
  } as const;
  const obstacles = stopObstacles(image, question);
  const stopped = obstacles.find(({ code }) => code === "drain-stopped");
  if (stopped !== undefined) {
    throw new Error(stopped.message);
  }
  // Two voters are a step on the way to one or three.
  return voters.length !== 2 && obstacles.length === 0;
}

/** Returns whether the cluster has forgotten the node. It refuses that for a node with replicas. */
async function unregister(options: RetireOptions, { nodeId }: FurtherNode): Promise<boolean> {
  const { controller } = options;
  if (controller.image.brokers.get(nodeId)?.isFenced === true) {
    await controller.submit("unregisterBroker", { nodeId });
  }
  return !controller.image.brokers.has(nodeId);
}
