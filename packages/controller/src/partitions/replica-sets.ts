// Sets of a partition's replicas, as lists of node ids.

import type { NodeId } from "@millrace/protocol";
import type { PartitionImage } from "../image/metadata-image.js";

export const without = (nodes: readonly NodeId[], gone: readonly NodeId[]): readonly NodeId[] =>
  gone.length === 0 ? nodes : nodes.filter((node) => !gone.includes(node));

/** Returns the replicas that have every committed record. */
export const completeReplicas = (partition: PartitionImage): readonly NodeId[] => [
  ...partition.isr,
  ...partition.eligibleLeaderReplicas,
];
