// The calls from the core into features. The core declares them here, and a feature returns its
// implementation when it starts. A member is undefined on a broker without that feature.

import type { RequestOf, TopicId } from "@millrace/protocol";
import type { CutScheduler } from "./cuts/unfinished-work.js";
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

export interface Extensions extends PartitionExtensions {
  /** Returns the admission of an internal topic that clients may write; undefined for other topics. */
  readonly admissionOf?: (topicId: TopicId) => BatchAdmission | undefined;
  /** Waits for the check of a topic that has just got `key.index`, and resolves to its problem. */
  readonly keyCheckProblem?: (topic: string) => Promise<string | undefined>;
  /** Returns a queue's position without the jobs before `offset`; undefined if it cannot be read. */
  readonly queueFrom?: (position: QueuePosition, offset: number) => QueuePosition | undefined;
  /** The delayed records, as the cuts see them. */
  readonly schedule?: { schedulers(): readonly CutScheduler[] };
}
