// The image as records: what a snapshot of the metadata log holds. Replaying them into an empty
// image gives the same image. Pure.

import type { BrokerImage, MetadataImage, PartitionImage, TopicImage } from "./metadata-image.js";
import type { ConfigResourceType, MetadataRecord } from "./metadata-record.js";
import { firstReleaseBarrier, METADATA_VERSION_FEATURE } from "./metadata-version.js";

export type TopicName = Pick<TopicImage, "name" | "topicId" | "isInternal">;

/** The image of one moment: it stays as it is while the records are taken from it. */
export interface FrozenImage {
  readonly features: readonly (readonly [string, number])[];
  readonly brokers: readonly BrokerImage[];
  readonly topics: readonly {
    readonly topic: TopicName;
    readonly partitions: readonly PartitionImage[];
  }[];
  /** Each resource's key, and its entries. */
  readonly configs: readonly (readonly [string, ReadonlyMap<string, string>])[];
  readonly firstProducerId: number;
  readonly nextProducerId: number;
  readonly voters: MetadataImage["voters"];
}

/** Copies what changes in place; the entries themselves are only ever replaced. */
export function freezeImage(image: MetadataImage): FrozenImage {
  return {
    features: [...image.features],
    brokers: [...image.brokers.values()],
    topics: Array.from(image.topicsById.values(), (topic) => ({
      topic,
      partitions: [...topic.partitions],
    })),
    configs: [...image.configs],
    firstProducerId: image.firstProducerId,
    nextProducerId: image.nextProducerId,
    voters: image.voters,
  };
}

/**
 * @param removed topics whose removal must be known after a restart: their logs may still be there
 */
export function* imageRecords(
  image: FrozenImage,
  removed: Iterable<TopicName> = [],
): Generator<MetadataRecord, void, undefined> {
  for (const [name, level] of image.features) {
    yield { kind: "featureLevel", body: { name, level } };
    if (name === METADATA_VERSION_FEATURE && level > 1) {
      yield firstReleaseBarrier;
    }
  }
  for (const body of image.brokers) {
    yield { kind: "registerBroker", body };
  }
  // Each at once removed again, and before all others: a topic of the same name may be there now.
  for (const { name, topicId, isInternal } of removed) {
    yield { kind: "topic", body: { name, topicId, isInternal } };
    yield { kind: "removeTopic", body: { topicId } };
  }
  for (const { topic, partitions } of image.topics) {
    const { name, topicId, isInternal } = topic;
    yield { kind: "topic", body: { name, topicId, isInternal } };
    for (const body of partitions) {
      yield { kind: "partition", body };
    }
  }
  for (const [resource, entries] of image.configs) {
    for (const [key, value] of entries) {
      yield { kind: "config", body: { ...configResourceOf(resource), key, value } };
    }
  }
  const { firstProducerId, nextProducerId, voters } = image;
  if (nextProducerId > 0) {
    yield { kind: "producerIds", body: { nodeId: -1, nextProducerId, firstProducerId } };
  }
  if (voters.length > 0) {
    yield { kind: "voters", body: { voters } };
  }
}

/** The inverse of `configResourceKey`. */
export function configResourceOf(resource: string): {
  readonly resourceType: ConfigResourceType;
  readonly resourceName: string;
} {
  const at = resource.indexOf(":");
  return {
    resourceType: resource.slice(0, at) as ConfigResourceType,
    resourceName: resource.slice(at + 1),
  };
}
