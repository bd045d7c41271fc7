// The calls from the core into features. The core declares them here, and a feature returns its
// implementation when it starts. A member is undefined on a broker without that feature.

import type { TopicImage } from "@millrace/controller";
import type {
  HeldPartition,
  MillraceError,
  Offset,
  PartitionHold,
  RequestOf,
  TopicId,
} from "@millrace/protocol";
import type { CutScheduler } from "./cuts/unfinished-work.js";
import type { Partition } from "./partitions/partition.js";
import type { PartitionExtensions } from "./partitions/partition-set.js";
import type { Access } from "./security/access.js";

/**
 * Checks a client's batch for an internal topic, in place of the topic's own permissions.
 * @throws MillraceError why the batch is refused as a whole
 */
export type BatchAdmission = (
  batch: Uint8Array,
  access: Access,
  partition: number,
) => Promise<void>;

type QueuePosition = NonNullable<RequestOf<"queueState">["position"]>;

export interface ReorderCheck {
  /** False: only a compacted topic with records is refused. */
  readonly checksGroups: boolean;
  /** Whether the caller may learn a group's name. */
  readonly showsGroup: (groupId: string) => boolean;
}

/** The chunks that the object store keeps for a partition's holders. */
export interface StoreHold {
  readonly heldBytes: number;
  /** The end of the chunks that retention would delete without holders. */
  readonly expiredOffset: Offset;
  /** The end of the chunks that are too old for a group to keep. */
  readonly overdueOffset: Offset;
}

/** The positions that keep retention from deleting records (ADR 64). No method rejects. */
export interface Holds {
  /** The age at which a record is too old for a group to keep. */
  readonly unreadMsMax: number;
  /** Whether a pass of retention should run before its time, to watch the disks. */
  readonly isPassDue: boolean;
  /**
   * Resolves to the offsets from which no record may be deleted for its age. A partition that can have
   * no holders is left out.
   * @param partitions with "disk", all of this broker that are not tiered
   */
  keptOffsets(
    partitions: readonly Partition[],
    where: "disk" | "tier",
  ): Promise<ReadonlyMap<Partition, Offset>>;
  noteInStore(partition: Partition, hold: StoreHold): void;
  /** Resolves to the position that has held retention back at its last pass. */
  holdOf(partition: Partition, showsJob: boolean): Promise<PartitionHold | undefined>;
  /** Resolves to the present holders of the led partitions with expired records, and lists the group `beside` among them. */
  heldPartitions(partitions: readonly Partition[], beside: string): Promise<HeldPartition[]>;
  /** Resolves to the oldest unfinished job of the led partitions in which queues keep theirs. */
  keptJobs(
    partitions: readonly Partition[],
  ): Promise<ReadonlyMap<Partition, { readonly groupId: string; readonly offset: Offset }>>;
}

/** Retention has stopped waiting for a group. */
export interface GroupLoss {
  readonly groupId: string;
  /** null: the group has lost its offsets in all topics. */
  readonly topicId: TopicId | null;
  readonly message: string;
  readonly isOfTombstones: boolean;
}

/** The holds of the groups that this node coordinates. */
export interface GroupHolds {
  losses(): GroupLoss[];
  /** Also tells of offsets that have expired. @throws MillraceError `NOT_COORDINATOR` */
  lossesOf(groupId: string): GroupLoss[];
  /** Ends all that a deleted group holds. Never rejects. */
  forget(groupId: string): Promise<void>;
}

/** The old steps that a led partition keeps. */
export interface WeighedSteps {
  readonly partition: Partition;
  /** The bytes that go if the failed jobs give way. */
  readonly failedBytes: number;
  /** The bytes from the first step of an unfinished job on, and that step's offset. */
  readonly firmBytes: number;
  readonly firmOffset: Offset;
  /** Lets the next pass delete the steps of the failed jobs. */
  giveWay(): void;
}

/** Tells which job keeps the old steps of other jobs in a led partition. */
export interface StepHolds {
  holdOf(partition: Partition): PartitionHold | undefined;
  weigh(): WeighedSteps[];
}

export interface Extensions extends PartitionExtensions {
  /** Returns the admission of an internal topic that clients may write; undefined for other topics. */
  readonly admissionOf?: (topicId: TopicId) => BatchAdmission | undefined;
  /** Waits for the check of a topic that has just got `key.index`, and resolves to its problem. */
  readonly keyCheckProblem?: (topic: string) => Promise<string | undefined>;
  /** Returns a queue's position without the jobs before `offset`; undefined if nothing of it stays. */
  readonly queueFrom?: (position: QueuePosition, offset: number) => QueuePosition | undefined;
  /** Returns the position of a queue or a group without what it knows from `endOffset` on. */
  readonly truncateProgress?: <Position extends QueuePosition>(
    position: Position,
    endOffset: Offset,
  ) => Position;
  /** Resolves to whether a restore could bring back a deleted topic of this name, which the present one does not continue. It may read every backup. */
  readonly hasBackupOf?: (topic: string) => Promise<boolean>;
  readonly holds?: Holds;
  readonly stepHolds?: StepHolds;
  /** Tells whether a led partition has dead letters; undefined if that is unknown. Only `has` reads the log. */
  readonly letters?: {
    known(partition: Partition): boolean | undefined;
    has(partition: Partition): Promise<boolean | undefined>;
  };
  readonly groupHolds?: GroupHolds;
  /** Resolves to the reason why a topic of one partition gets no second one, if any. */
  readonly partitionObstacle?: (topic: TopicImage) => Promise<MillraceError | undefined>;
  /** Resolves to the refusal of more partitions, if they could reorder a key for a group or in a compacted topic. */
  readonly reorderObstacle?: (
    topic: TopicImage,
    check: ReorderCheck,
  ) => Promise<MillraceError | undefined>;
  /** Returns why a mirror's copy does not get the end of the transaction that is open since `sinceMs`. */
  readonly mirrorProblemOf?: (partition: Partition, sinceMs: number) => string | undefined;
  readonly schedule?: {
    /** The delayed records, as the cuts see them. */
    schedulers(): readonly CutScheduler[];
    /** The memory of their indexes outside the heap. */
    indexBytes(): number;
  };
}
