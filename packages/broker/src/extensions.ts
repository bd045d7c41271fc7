// The calls from the core into features. The core declares them here, and a feature returns its
// implementation when it starts. A member is undefined on a broker without that feature.

import type { TopicImage } from "@millrace/controller";
import type { MillraceError, Offset, RequestOf, TopicId } from "@millrace/protocol";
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

/** The oldest unfinished job of the queues that keep theirs in a partition. */
export interface KeptJob {
  readonly queue: string;
  readonly offset: Offset;
}

/** The queues with `keepUnfinished`, as retention sees them. No method rejects. */
export interface KeptJobs {
  /** Resolves to the offset from which no record may be deleted for its age; undefined for none. */
  keptOffset(partition: Partition): Promise<Offset | undefined>;
  /** Asks the coordinators about a led partition. Resolves to undefined if no queue keeps its jobs. */
  oldest(partition: Partition): Promise<KeptJob | undefined>;
  /** Notes the bytes that the object store keeps only for the job of the last `keptOffset`. */
  noteHeldInStore(partition: Partition, bytes: number): void;
  /** Resolves to the job that has held retention back at its last pass, if any. */
  holder(
    partition: Partition,
  ): Promise<(KeptJob & { jobId: string | null; heldBytes: number }) | undefined>;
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
  readonly keptJobs?: KeptJobs;
  /** Resolves to the reason why a topic of one partition gets no second one, if any. */
  readonly partitionObstacle?: (topic: TopicImage) => Promise<MillraceError | undefined>;
  /** Resolves to the refusal of more partitions, if they could reorder a key for a group. */
  readonly reorderObstacle?: (
    topic: TopicImage,
    showsGroup: (groupId: string) => boolean,
  ) => Promise<MillraceError | undefined>;
  readonly schedule?: {
    /** The delayed records, as the cuts see them. */
    schedulers(): readonly CutScheduler[];
    /** The memory of their indexes outside the heap. */
    indexBytes(): number;
  };
}
