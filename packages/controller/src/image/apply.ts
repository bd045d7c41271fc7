// Applies each metadata record to the image. Total and without checks of policy: a record that was
// committed takes effect. A record that contradicts the image means that the log is not what this
// code wrote, and stops the controller.

import { ProtocolError } from "@millrace/protocol";
import {
  configResourceKey,
  type MutableMetadataImage,
  type MutableTopicImage,
  metricName,
} from "./metadata-image.js";
import type { MetadataRecord, MetadataRecordBody } from "./metadata-record.js";
import { assertKnownVersion, METADATA_VERSION_FEATURE } from "./metadata-version.js";
import { countToken, TOKEN_PREFIX } from "./token-counts.js";

/** Hears how to take back a change that is no entry of the image's maps. */
export type OnUndo = (undo: () => void) => void;

/** Configurations that only the image holds so far. */
export type NewConfigs = Set<ReadonlyMap<string, string>>;

export interface ApplyOptions {
  readonly onUndo?: OnUndo;
  /**
   * A configuration is copied when it changes, since others hold the one before. Records that take
   * effect together share one copy: the caller gives them the same set, and empties it before the
   * next ones. Default: each record copies.
   */
  readonly newConfigs?: NewConfigs;
}

/**
 * Changes the image.
 * @throws ProtocolError `CORRUPT_MESSAGE` when the record contradicts it, `UNSUPPORTED_VERSION`
 *   when it declares that the records behind it are of a version that this release does not know
 */
export function applyRecord(
  image: MutableMetadataImage,
  record: MetadataRecord,
  { onUndo = () => undefined, newConfigs = new Set() }: ApplyOptions = {},
): void {
  switch (record.kind) {
    case "registerBroker":
      image.brokers.set(record.body.nodeId, record.body);
      return;
    case "brokerRegistrationChange":
      applyBrokerChange(image, record.body);
      return;
    case "unregisterBroker":
      image.brokers.delete(record.body.nodeId);
      return;
    case "topic":
      applyTopic(image, record.body);
      return;
    case "removeTopic":
      applyRemoveTopic(image, record.body.topicId, onUndo);
      return;
    case "partition":
      applyPartition(image, record.body, onUndo);
      return;
    case "partitionChange":
      applyPartitionChange(image, record.body, onUndo);
      return;
    case "config":
      applyConfig(image, record.body, { onUndo, newConfigs });
      return;
    case "featureLevel":
      applyFeatureLevel(image, record.body);
      return;
    case "producerIds":
      applyProducerIds(image, record.body, onUndo);
      return;
    case "voters":
      applyVoters(image, record.body, onUndo);
      return;
    case "newLeader":
      // It names the leader, and changes nothing.
      return;
  }
}

function contradiction(what: string): ProtocolError {
  return new ProtocolError("CORRUPT_MESSAGE", `the metadata log contradicts itself: ${what}`);
}

function topicOf(image: MutableMetadataImage, topicId: string): MutableTopicImage {
  const topic = image.topicsById.get(topicId);
  if (topic === undefined) {
    throw contradiction(`no topic ${topicId}`);
  }
  return topic;
}

function applyBrokerChange(
  image: MutableMetadataImage,
  body: MetadataRecordBody<"brokerRegistrationChange">,
): void {
  const broker = image.brokers.get(body.nodeId);
  if (broker?.brokerEpoch !== body.brokerEpoch) {
    throw contradiction(`no broker ${body.nodeId} with epoch ${body.brokerEpoch}`);
  }
  image.brokers.set(body.nodeId, { ...broker, ...body });
}

function applyTopic(image: MutableMetadataImage, body: MetadataRecordBody<"topic">): void {
  if (image.topicsById.has(body.topicId) || image.topicsByName.has(body.name)) {
    throw contradiction(`topic ${body.topicId} exists already`);
  }
  const topic: MutableTopicImage = { ...body, partitions: [] };
  image.topicsById.set(topic.topicId, topic);
  image.topicsByName.set(topic.name, topic);
  image.topicNamesByMetricName.set(metricName(topic.name), topic.name);
}

function applyRemoveTopic(image: MutableMetadataImage, topicId: string, onUndo: OnUndo): void {
  const topic = topicOf(image, topicId);
  image.topicsById.delete(topicId);
  image.topicsByName.delete(topic.name);
  image.topicNamesByMetricName.delete(metricName(topic.name));
  image.configs.delete(configResourceKey("topic", topic.name));
  const { length } = topic.partitions;
  image.partitionCount -= length;
  onUndo(() => {
    image.partitionCount += length;
  });
}

function applyPartition(
  image: MutableMetadataImage,
  body: MetadataRecordBody<"partition">,
  onUndo: OnUndo,
): void {
  const topic = topicOf(image, body.topicId);
  if (body.partition !== topic.partitions.length) {
    throw contradiction(`partition ${body.partition} follows ${topic.partitions.length - 1}`);
  }
  topic.partitions.push(body);
  image.partitionCount += 1;
  onUndo(() => {
    topic.partitions.pop();
    image.partitionCount -= 1;
  });
}

function applyPartitionChange(
  image: MutableMetadataImage,
  body: MetadataRecordBody<"partitionChange">,
  onUndo: OnUndo,
): void {
  const topic = topicOf(image, body.topicId);
  const before = topic.partitions[body.partition];
  if (before === undefined) {
    throw contradiction(`no partition ${body.partition} of topic ${body.topicId}`);
  }
  topic.partitions[body.partition] = {
    ...before,
    ...body,
    replicas: body.replicas ?? before.replicas,
    replicasWithLog: body.replicasWithLog ?? before.replicasWithLog,
    reportedLogs: body.reportedLogs,
  };
  onUndo(() => {
    topic.partitions[body.partition] = before;
  });
}

function applyConfig(
  image: MutableMetadataImage,
  { key, resourceName, resourceType, value }: MetadataRecordBody<"config">,
  { newConfigs, onUndo }: Required<ApplyOptions>,
): void {
  const resource = configResourceKey(resourceType, resourceName);
  const before = image.configs.get(resource);
  const isNew = before !== undefined && newConfigs.has(before);
  const config = isNew ? (before as Map<string, string>) : new Map(before);
  const valueBefore = config.get(key) ?? null;
  setOrDelete(config, key, value);
  if (resourceType === "cluster" && resourceName.startsWith(TOKEN_PREFIX)) {
    countToken(image, valueBefore, -1);
    countToken(image, value, 1);
  }
  if (isNew) {
    onUndo(() => setOrDelete(config, key, valueBefore));
  } else {
    newConfigs.add(config);
    image.configs.set(resource, config);
  }
  if (config.size === 0) {
    image.configs.delete(resource);
  }
}

function setOrDelete(config: Map<string, string>, key: string, value: string | null): void {
  if (value === null) {
    config.delete(key);
  } else {
    config.set(key, value);
  }
}

function applyFeatureLevel(
  image: MutableMetadataImage,
  { name, level }: MetadataRecordBody<"featureLevel">,
): void {
  if (name === METADATA_VERSION_FEATURE) {
    assertKnownVersion(level);
  }
  image.features.set(name, level);
}

function applyProducerIds(
  image: MutableMetadataImage,
  body: MetadataRecordBody<"producerIds">,
  onUndo: OnUndo,
): void {
  if (body.nextProducerId <= image.nextProducerId) {
    throw contradiction(`producer ids go back to ${body.nextProducerId}`);
  }
  const { firstProducerId, nextProducerId } = image;
  image.firstProducerId = body.firstProducerId ?? firstProducerId;
  image.nextProducerId = body.nextProducerId;
  onUndo(() => {
    image.firstProducerId = firstProducerId;
    image.nextProducerId = nextProducerId;
  });
}

function applyVoters(
  image: MutableMetadataImage,
  { voters }: MetadataRecordBody<"voters">,
  onUndo: OnUndo,
): void {
  const before = image.voters;
  image.voters = voters;
  onUndo(() => {
    image.voters = before;
  });
}
