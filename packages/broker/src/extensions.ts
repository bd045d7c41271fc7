// The calls from the core into features. The core declares them here, and a feature returns its
// implementation when it starts. A member is undefined on a broker without that feature.

import type { TopicId } from "@millrace/protocol";
import type { CutScheduler } from "./cuts/unfinished-work.js";
import type { PartitionExtensions } from "./partitions/partition-set.js";
import type { Access } from "./security/access.js";

/** The delayed records, as `produce` and the cuts see them. */
export interface Schedule {
  /** The id of the schedule's topic; undefined while there is none. */
  topicId(): TopicId | undefined;
  /** @throws MillraceError why the batch of envelopes is refused as a whole */
  check(batch: Uint8Array, access: Access, partition: number): Promise<void>;
  /** Returns the schedulers that run on this broker. */
  schedulers(): readonly CutScheduler[];
}

export interface Extensions extends PartitionExtensions {
  readonly schedule?: Schedule;
}
