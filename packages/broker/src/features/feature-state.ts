// How a feature's state survives a restore, the restore of one topic, and a promotion. Each feature
// with state declares all three in its `state.ts`. No step overwrites state that the receiving
// cluster owns, and every step can be repeated after a crash.

import type {
  MetadataImage,
  Mirror,
  MirroredTopic,
  TopicImage,
  TopicRestore,
} from "@millrace/controller";
import type { GroupRecordBody, Offset, ProducerId, RecordInput, TopicId } from "@millrace/protocol";
import type { ServerRuntime } from "@millrace/runtime";
import type { Log, LogConfig } from "@millrace/storage";
import type { Needs } from "../broker-services.js";
import type { CoordinatorState, IsCommitted, Position } from "../cuts/coordinator-state.js";
import type { StoredCut } from "../cuts/stored-cut.js";
import type { Partition } from "../partitions/partition.js";
import type { Caller } from "../requests/caller.js";
import type { PartitionName } from "../util/partition-map.js";
import type { ClusterRequests } from "./cluster-requests.js";

export interface FeatureState {
  readonly onRestore: RestoreSteps | NoStep;
  readonly onTopicRestore: TopicRestoreSteps | NoStep;
  readonly onPromotion: PromotionSteps | NoStep;
}

/** The state needs no work in this case. */
export interface NoStep {
  readonly because: string;
}

export interface RestoreSteps {
  /** Runs without a broker, once all logs are written and all their transactions have ended. */
  repair(cluster: RestoredCluster): Promise<void>;
}

export interface RestoredLog {
  readonly log: Log;
  readonly leaderEpoch: number;
  readonly isInternal: boolean;
  /** The end of the records from the backup. */
  readonly endOffset: Offset;
  /** The log ends at the backup's cut, so it has all its records of a committed transaction. */
  readonly isAtCut: boolean;
}

export interface RestoredCluster {
  readonly runtime: Pick<ServerRuntime, "clock" | "compute" | "random">;
  /** The partitions of `__consumer_offsets`, with their content in the backup. */
  readonly shards: readonly { readonly shard: RestoredLog; readonly state: CoordinatorState }[];
  readonly isCommitted: IsCommitted;
  /** The figures that the operator gets. */
  readonly report: { loweredOffsets: number };
  partitionsOf(internalTopic: string): readonly RestoredLog[];
  logAt(place: PartitionName): RestoredLog | undefined;
  append(target: RestoredLog, records: readonly Omit<RecordInput, "timestamp">[]): Promise<void>;
}

export type TopicRestoreSteps =
  | {
      /** Names the state in the warning about a failure, which does not stop the restore. */
      readonly subject: string;
      /** Runs within the request, before the topic exists. */
      prepare(topic: PlannedTopic): Promise<void>;
    }
  | {
      readonly internalTopic: string;
      /** Runs on the leader of each partition of that topic, while the new topic is hidden. */
      load(part: TopicPart): Promise<void>;
    };

/** Passes on the committed batches of an internal topic's partition in a backup, in their order. */
export type ReadInternal = (
  place: { readonly topic: string; readonly partition: number },
  use: (batch: Uint8Array) => Promise<void>,
) => Promise<void>;

export interface PlannedTopic {
  readonly broker: Needs<"runtime">;
  readonly caller: Caller;
  /** The topic's name in the backup. */
  readonly sourceName: string;
  readonly name: string;
  readonly config: LogConfig;
  readonly readInternal: ReadInternal;
}

export interface StoredGroup {
  /** The settings of a queue. */
  readonly share: GroupRecordBody<"group">["share"];
  /** By partition. `epoch`: as of `CoordinatorState.epochOf`. */
  readonly offsets: Map<number, Position & { readonly epoch: number }>;
}

export interface TopicPart {
  readonly broker: Needs<"controller" | "groups" | "nodeId" | "nodes" | "partitions" | "runtime">;
  readonly restore: TopicRestore;
  /** The new topic's id. */
  readonly restoreId: TopicId;
  /** The partition of the internal topic. */
  readonly partition: Partition;
  /** The groups that had positions in the topic. */
  readonly groups: ReadonlyMap<string, StoredGroup>;
  readonly readInternal: ReadInternal;
  /** @throws MillraceError once the restore, or the leadership that began the part, has ended */
  readonly assertCurrent: () => void;
  /** Returns the offset after the last record of one of the topic's partitions in the backup. */
  endOffsetOf(partition: number): Offset;
  /** Resolves to the end of its records up to a leader epoch; for -1, to the end of all. */
  epochEndOf(partition: number, epoch: number): Promise<Offset>;
  /** Resolves to the base sequence of a producer's last batch there. */
  lastSequenceOf(partition: number, producerId: ProducerId): Promise<number | undefined>;
}

/** A mirror while its topics are read-only, and nothing is copied. */
export interface Switch {
  readonly broker: Needs<"controller" | "runtime">;
  readonly own: ClusterRequests;
  readonly image: MetadataImage;
  readonly mirror: Mirror;
  /** Returns the mirror's topics that are in one of the phases. */
  topics(...phases: MirroredTopic["phase"][]): SwitchedTopic[];
  /** Returns the partitions' ends. @throws Error while an election can still change one */
  settled(topic: TopicImage): readonly { readonly partition: number; readonly endOffset: Offset }[];
}

/** A topic of a mirror, with its entry. */
export interface SwitchedTopic {
  readonly topic: TopicImage;
  readonly entry: MirroredTopic;
}

export interface PromotionSteps {
  /** Returns the cut with the effects of the later records, which a plain `promote --now` keeps. */
  extendCut?(mirror: Switch, cut: StoredCut): Promise<StoredCut>;
  /**
   * Settles the copied state before the topics become writable. It runs only in a cluster that has
   * stored a cut, and gets none for a deleted mirror.
   */
  promote(mirror: Switch, cut: StoredCut | undefined): Promise<void>;
  /** On the old source: gives up the state that the promoted cluster has taken over. */
  handOver?(mirror: Switch, topics: readonly SwitchedTopic[]): Promise<void>;
  /** Fits the state to a topic that a reversal or a consistent promotion has truncated. */
  rewind?(mirror: Switch, topic: SwitchedTopic): Promise<void>;
}
