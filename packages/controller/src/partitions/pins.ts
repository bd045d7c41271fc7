// Partitions that a user placed by hand, which the balancer leaves alone. Pins are entries of the
// cluster's configuration: earlier releases keep those without reading them.

import type { TopicId } from "@millrace/protocol";
import { configResourceKey, type MetadataImage } from "../image/metadata-image.js";
import type { MetadataRecord } from "../image/metadata-record.js";

const RESOURCE_PREFIX = "pins/";

export interface PartitionId {
  readonly topicId: TopicId;
  readonly partition: number;
}

const pinsOf = (image: MetadataImage, topicId: TopicId): ReadonlyMap<string, string> | undefined =>
  image.configs.get(configResourceKey("cluster", RESOURCE_PREFIX + topicId));

export const isPinned = (image: MetadataImage, { partition, topicId }: PartitionId): boolean =>
  pinsOf(image, topicId)?.has(String(partition)) === true;

export const pinnedPartitions = (image: MetadataImage, topicId: TopicId): number[] =>
  Array.from(pinsOf(image, topicId)?.keys() ?? [], Number).sort((one, other) => one - other);

const entry = ({ partition, topicId }: PartitionId, value: string | null): MetadataRecord => ({
  kind: "config",
  body: {
    resourceType: "cluster",
    resourceName: RESOURCE_PREFIX + topicId,
    key: String(partition),
    value,
  },
});

export const pinRecord = (partition: PartitionId): MetadataRecord => entry(partition, "true");

export const unpinRecords = (topicId: TopicId, partitions: readonly number[]): MetadataRecord[] =>
  partitions.map((partition) => entry({ topicId, partition }, null));

export const isPinRecord = ({ body, kind }: MetadataRecord): boolean =>
  kind === "config" &&
  body.resourceType === "cluster" &&
  body.resourceName.startsWith(RESOURCE_PREFIX);
