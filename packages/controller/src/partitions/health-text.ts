// Names partitions and brokers in the messages of health.

import type { NodeId } from "@millrace/protocol";
import type { MetadataImage, PartitionImage } from "../image/metadata-image.js";

export interface Found {
  /** `orders-0` */
  readonly name: string;
  readonly topic: string;
  readonly partition: PartitionImage;
}

export const allPartitions = (image: MetadataImage): Found[] =>
  [...image.topicsById.values()].flatMap(({ name, partitions }) =>
    partitions.map((partition) => ({
      name: `${name}-${partition.partition}`,
      topic: name,
      partition,
    })),
  );

/** Names that a message has room for. */
const EXAMPLES_MAX = 3;

export function examples(found: readonly Found[]): string {
  const names = found.slice(0, EXAMPLES_MAX).map(({ name }) => name);
  return found.length > EXAMPLES_MAX ? `${names.join(", ")}, ...` : names.join(", ");
}

export const brokerNames = (nodes: readonly NodeId[], word: "and" | "or"): string => {
  const sorted = [...new Set(nodes)].sort((one, other) => one - other);
  const last = sorted.pop();
  if (sorted.length === 0) {
    return `broker ${last}`;
  }
  return `${word === "and" ? "brokers" : "broker"} ${sorted.join(", ")} ${word} ${last}`;
};
