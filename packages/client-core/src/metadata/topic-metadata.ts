// The metadata of topics and brokers, as the plain values that the cache returns. They are frozen
// in time: a later refresh makes new objects, it never changes these.

import type { LeaderEpoch, NodeId, TopicId } from "@millrace/protocol";

export interface CurrentLeader {
  /** -1: the partition has no leader at the moment. */
  readonly leaderId: NodeId;
  readonly leaderEpoch: LeaderEpoch;
}

export interface PartitionMetadata extends CurrentLeader {
  readonly partition: number;
  readonly replicas: readonly NodeId[];
  /** The in-sync replicas. */
  readonly isr: readonly NodeId[];
}

export interface TopicMetadata {
  readonly name: string;
  readonly topicId: TopicId;
  readonly isInternal: boolean;
  /** The largest batch that the topic takes: `max.message.bytes`, or a smaller `segment.bytes`. */
  readonly maxMessageBytes: number;
  /** @internal How long a compacted topic keeps its tombstones. */
  readonly deleteRetentionMs?: number | undefined;
  /** @internal When the topic last got partitions; -1: never. */
  readonly partitionsAddedAtMs?: number | undefined;
  /** @internal The topic has `key.index`, so each key lies in one known partition. */
  readonly hasKeyIndex?: boolean | undefined;
  /** @internal A switch-over has moved the topic to another cluster. */
  readonly isReplaced?: boolean | undefined;
  /** @internal By partition, the stamp of the positions that are read now. A single one holds for all. */
  readonly stamps?: readonly string[] | undefined;
  /** Ordered by number, without gaps. */
  readonly partitions: readonly PartitionMetadata[];
}

export interface BrokerMetadata {
  readonly nodeId: NodeId;
  /** Where clients reach it: `ws://host:port`. */
  readonly url: string;
  readonly rack: string | null;
}
