// The cluster's metadata after a record of its log: brokers, topics by id and by name, partitions,
// configurations. Only apply.ts changes an image; all others hold the read-only interface. The
// image that the broker reads changes between events, never during one, so readers must not keep
// its maps across an `await` and expect them unchanged. Entries are replaced, never changed, and
// may be kept; only a topic's list of partitions grows in place.

import type { BrokerFault, LeaderEpoch, NodeId, ProducerId, TopicId } from "@millrace/protocol";
import type { Voter } from "@millrace/raft";
import type { ConfigResourceType } from "./metadata-record.js";

export interface BrokerImage {
  readonly nodeId: NodeId;
  readonly incarnationId: string;
  readonly directoryId: string;
  /**
   * Offset of its registration in the metadata log: newer incarnations have higher ones, also after
   * a removal.
   */
  readonly brokerEpoch: number;
  /** Where clients reach it; null: at the address they already use. */
  readonly url: string | null;
  readonly rack: string | null;
  readonly softwareVersion: string;
  /** Where other nodes reach it; null on a node that is alone. */
  readonly nodeUrl: string | null;
  /** It has TLS, and takes connections without it from other machines, too. */
  readonly takesPlain: boolean;
  /** Its further ports by name, each with the address that clients of that port are told. */
  readonly listeners?: readonly { readonly name: string; readonly url: string }[];
  /** Nodes with the same host id fail together. Without one the node counts as a host. */
  readonly hostId?: string | null;
  /** The newest `metadata.version` that the node understands. */
  readonly maxMetadataVersion: number;
  /**
   * The broker sent no heartbeat for `broker.session.timeout.ms`, or its connection broke: it leads
   * nothing and is in sync nowhere.
   */
  readonly isFenced: boolean;
  /** It is about to stop, and gets nothing more to lead. */
  readonly isShuttingDown: boolean;
  /** Its replicas go elsewhere, and it gets no new ones. */
  readonly isDraining: boolean;
  /** It takes no records for want of space: it leads nothing that others can lead. */
  readonly isDiskFull: boolean;
  /** @internal Why the broker runs, but others do its work. Absent while it is fit. */
  readonly fault?: BrokerFault | undefined;
  /**
   * The epoch of the newest incarnation that sent a heartbeat after its registration; -1: none. A
   * disk that knows only older ones was set back.
   */
  readonly heardBrokerEpoch: number;
  /**
   * The end of the broker's own metadata log at its last heartbeat after a change. A disk that has
   * less was set back.
   */
  readonly heardMetadataOffset: number;
}

/** @internal Where a replica's log ends. */
export interface LogEnd {
  readonly endOffset: number;
  /** The leader epoch of its last record; -1 if it knows none. */
  readonly epoch: LeaderEpoch;
  /** The offset at which that epoch begins in this log; -1 if there is none. */
  readonly epochStartOffset: number;
}

/** @internal The end of a replica's log when its broker registered with `brokerEpoch`. */
export interface ReportedLog extends LogEnd {
  readonly nodeId: NodeId;
  readonly brokerEpoch: number;
}

export interface PartitionImage {
  readonly topicId: TopicId;
  readonly partition: number;
  /** The preferred leader first. */
  readonly replicas: readonly NodeId[];
  /** May be empty: then there is no leader either. */
  readonly isr: readonly NodeId[];
  /** -1: none. */
  readonly leader: NodeId;
  readonly leaderEpoch: LeaderEpoch;
  readonly partitionEpoch: number;
  /**
   * Replicas outside the ISR that have every committed record, because the high watermark has not
   * moved since the ISR fell below `min.insync.replicas` (KIP-966). One of them leads when the ISR
   * is gone.
   */
  readonly eligibleLeaderReplicas: readonly NodeId[];
  /** The replicas that a reassignment is adding; they are already in `replicas`. */
  readonly addingReplicas: readonly NodeId[];
  /** The replicas that a reassignment removes once all new ones are in sync. */
  readonly removingReplicas: readonly NodeId[];
  /** Their log exists on disk. If it is missing at a start, it was lost. */
  readonly replicasWithLog: readonly NodeId[];
  /** @internal The logs of restarted replicas, which wait to be compared with the others. */
  readonly reportedLogs?: readonly ReportedLog[] | undefined;
}

export interface TopicImage {
  readonly name: string;
  readonly topicId: TopicId;
  readonly isInternal: boolean;
  /** By partition number, without gaps. */
  readonly partitions: readonly PartitionImage[];
}

export interface MetadataImage {
  readonly brokers: ReadonlyMap<NodeId, BrokerImage>;
  readonly topicsById: ReadonlyMap<TopicId, TopicImage>;
  readonly topicsByName: ReadonlyMap<string, TopicImage>;
  /** Names with "." written as "_": two topics must not share one (metric names would collide). */
  readonly topicNamesByMetricName: ReadonlyMap<string, string>;
  /** By `configResourceKey`; only what was set. */
  readonly configs: ReadonlyMap<string, ReadonlyMap<string, string>>;
  readonly features: ReadonlyMap<string, number>;
  /** @internal The tokens of each owner, including expired ones. Every broker's image has it. */
  readonly tokenCounts?: ReadonlyMap<string, number>;
  /** Ids before this one are other clusters'. */
  readonly firstProducerId: ProducerId;
  /** The first producer id that no block holds. */
  readonly nextProducerId: ProducerId;
  readonly partitionCount: number;
  /**
   * The nodes that vote on the metadata log. Empty before `metadata.version` 3: the only one is the
   * first broker.
   */
  readonly voters: readonly Voter[];
}

export interface MutableTopicImage extends TopicImage {
  readonly partitions: PartitionImage[];
}

/** The image that apply.ts writes to. */
export interface MutableMetadataImage extends MetadataImage {
  readonly brokers: Map<NodeId, BrokerImage>;
  readonly topicsById: Map<TopicId, MutableTopicImage>;
  readonly topicsByName: Map<string, MutableTopicImage>;
  readonly topicNamesByMetricName: Map<string, string>;
  readonly configs: Map<string, ReadonlyMap<string, string>>;
  readonly features: Map<string, number>;
  readonly tokenCounts: Map<string, number>;
  firstProducerId: ProducerId;
  nextProducerId: ProducerId;
  partitionCount: number;
  voters: readonly Voter[];
}

/** Makes the maps of an image. */
export type NewMap = <Key extends string | number, Value>(name: string) => Map<Key, Value>;

export function emptyImage(newMap: NewMap = () => new Map()): MutableMetadataImage {
  return {
    brokers: newMap("brokers"),
    topicsById: newMap("topicsById"),
    topicsByName: newMap("topicsByName"),
    topicNamesByMetricName: newMap("topicNamesByMetricName"),
    configs: newMap("configs"),
    features: newMap("features"),
    tokenCounts: newMap("tokenCounts"),
    firstProducerId: 0,
    nextProducerId: 0,
    partitionCount: 0,
    voters: [],
  };
}

/** An image with the same entries, which changes on its own from now on. */
export function copyImage(image: MetadataImage, newMap: NewMap): MutableMetadataImage {
  const copy = emptyImage(newMap);
  for (const broker of image.brokers.values()) {
    copy.brokers.set(broker.nodeId, broker);
  }
  for (const topic of image.topicsById.values()) {
    const own = { ...topic, partitions: [...topic.partitions] };
    copy.topicsById.set(topic.topicId, own);
    copy.topicsByName.set(topic.name, own);
    copy.topicNamesByMetricName.set(metricName(topic.name), topic.name);
  }
  for (const [resource, config] of image.configs) {
    copy.configs.set(resource, config);
  }
  for (const [name, level] of image.features) {
    copy.features.set(name, level);
  }
  for (const [owner, count] of image.tokenCounts ?? []) {
    copy.tokenCounts.set(owner, count);
  }
  copy.firstProducerId = image.firstProducerId;
  copy.nextProducerId = image.nextProducerId;
  copy.partitionCount = image.partitionCount;
  copy.voters = image.voters;
  return copy;
}

/** Kafka writes a topic's "." as "_" in metric names, so `a.b` and `a_b` would be one metric. */
export function metricName(topic: string): string {
  return topic.replaceAll(".", "_");
}

export function configResourceKey(type: ConfigResourceType, name: string): string {
  return `${type}:${name}`;
}

/**
 * How many replicas must be in sync for `acks=all` and for the high watermark to move: the topic's
 * `min.insync.replicas` or the cluster's, at most the replicas that it has. New ones of a
 * reassignment do not count, so that a topic can be written to while it grows. Leaders and the
 * controller must agree on this number: who may lead next depends on it.
 */
export function minInsyncReplicas(
  image: MetadataImage,
  partition: Pick<PartitionImage, "topicId" | "replicas" | "addingReplicas">,
): number {
  const topic = image.topicsById.get(partition.topicId);
  const own = topicConfig(image, topic?.name ?? "");
  const isInherited = topic?.isInternal === false && !own.has("min.insync.replicas");
  return minInsyncOf(isInherited ? storedSettings(image) : own, partition);
}

/** As `minInsyncReplicas`, with a configuration that the topic is about to have. */
export function minInsyncOf(
  config: ReadonlyMap<string, string>,
  { replicas, addingReplicas }: Pick<PartitionImage, "replicas" | "addingReplicas">,
): number {
  const configured = Number(config.get("min.insync.replicas") ?? 1);
  return Math.min(configured, replicas.length - addingReplicas.length);
}

const noConfig: ReadonlyMap<string, string> = new Map();

/** Returns a topic's own settings, without defaults. */
export function topicConfig(image: MetadataImage, name: string): ReadonlyMap<string, string> {
  return image.configs.get(configResourceKey("topic", name)) ?? noConfig;
}

export const SETTINGS_RESOURCE = "settings";
const SETTINGS_KEY = configResourceKey("cluster", SETTINGS_RESOURCE);

/** Returns the cluster settings that were set for all brokers, or for the one with `nodeId`. */
export function storedSettings(image: MetadataImage, nodeId?: NodeId): ReadonlyMap<string, string> {
  const key = nodeId === undefined ? SETTINGS_KEY : configResourceKey("broker", String(nodeId));
  return image.configs.get(key) ?? noConfig;
}
