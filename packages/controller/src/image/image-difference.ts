// The records that turn one image into another. A node that gets a snapshot takes the same path as
// one that follows the log: listeners receive only records. Pure.

import { configResourceOf } from "./image-records.js";
import type { MetadataImage, TopicImage } from "./metadata-image.js";
import type { MetadataRecord } from "./metadata-record.js";

/** @param before it may change while the records are taken, but only by them, at any time */
export function* imageDifference(
  before: MetadataImage,
  after: MetadataImage,
): Generator<MetadataRecord, void, undefined> {
  for (const [name, level] of after.features) {
    if (before.features.get(name) !== level) {
      yield { kind: "featureLevel", body: { name, level } };
    }
  }
  yield* brokerDifference(before, after);
  for (const { topicId } of [...before.topicsById.values()]) {
    if (!after.topicsById.has(topicId)) {
      yield { kind: "removeTopic", body: { topicId } };
    }
  }
  for (const topic of after.topicsById.values()) {
    yield* topicDifference(before.topicsById.get(topic.topicId), topic);
  }
  yield* configDifference(before, after);
  const { firstProducerId, nextProducerId, voters } = after;
  if (nextProducerId > before.nextProducerId) {
    yield { kind: "producerIds", body: { nodeId: -1, nextProducerId, firstProducerId } };
  }
  if (JSON.stringify(before.voters) !== JSON.stringify(voters)) {
    yield { kind: "voters", body: { voters } };
  }
}

function* brokerDifference(before: MetadataImage, after: MetadataImage): Iterable<MetadataRecord> {
  for (const { nodeId, brokerEpoch } of [...before.brokers.values()]) {
    if (!after.brokers.has(nodeId)) {
      yield { kind: "unregisterBroker", body: { nodeId, brokerEpoch } };
    }
  }
  for (const body of after.brokers.values()) {
    if (JSON.stringify(before.brokers.get(body.nodeId)) !== JSON.stringify(body)) {
      yield { kind: "registerBroker", body };
    }
  }
}

function* topicDifference(
  before: TopicImage | undefined,
  { name, topicId, isInternal, partitions }: TopicImage,
): Iterable<MetadataRecord> {
  if (before === undefined) {
    yield { kind: "topic", body: { name, topicId, isInternal } };
  }
  for (const partition of partitions) {
    const known = before?.partitions[partition.partition];
    if (known === undefined) {
      yield { kind: "partition", body: partition };
    } else if (known.partitionEpoch !== partition.partitionEpoch) {
      yield { kind: "partitionChange", body: partition };
    }
  }
}

function* configDifference(before: MetadataImage, after: MetadataImage): Iterable<MetadataRecord> {
  for (const resource of new Set([...before.configs.keys(), ...after.configs.keys()])) {
    const { resourceType, resourceName } = configResourceOf(resource);
    const topicId = after.topicsByName.get(resourceName)?.topicId;
    const isNewTopic =
      resourceType === "topic" && before.topicsByName.get(resourceName)?.topicId !== topicId;
    // A topic's configuration goes with it.
    const had = isNewTopic ? undefined : before.configs.get(resource);
    const has = after.configs.get(resource);
    for (const key of new Set([...(had?.keys() ?? []), ...(has?.keys() ?? [])])) {
      const value = has?.get(key) ?? null;
      if (value !== (had?.get(key) ?? null)) {
        yield { kind: "config", body: { resourceType, resourceName, key, value } };
      }
    }
  }
}
