import { type MetadataImage, minInsyncReplicas } from "@millrace/controller";
import type { NodeId } from "@millrace/protocol";

/** Whether a partition may have acknowledged records that only this broker has. */
export const hasOnlyCopies = (image: MetadataImage, nodeId: NodeId): boolean =>
  [...image.topicsById.values()].some(({ partitions }) =>
    partitions.some(
      (partition) =>
        partition.isr.every((other) => other === nodeId) &&
        partition.replicas.includes(nodeId) &&
        minInsyncReplicas(image, partition) <= 1,
    ),
  );
