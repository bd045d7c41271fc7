// The job that has a unique job's id, and the answer that follows for the sender.

import type { Offset, ResponseOf } from "@millrace/protocol";
import type { SentJob } from "../../../scheduling/shared.js";

export interface Holder {
  /** Undefined for a job that was sent without an envelope. */
  readonly token: string | undefined;
  readonly checksum: number | null;
  /** -1 for a delayed job. */
  readonly offset: Offset;
  readonly timestamp: number;
  readonly scheduledId: string | null;
}

export type Outcome = NonNullable<ResponseOf<"addUniqueJobs">["outcomes"][number]>;

export function outcomeOf({ entry, token }: SentJob, holder: Holder): Outcome {
  const { checksum, offset, scheduledId, timestamp } = holder;
  const isDuplicate = holder.token !== token;
  const differs = isDuplicate && checksum !== null && checksum !== entry.checksum;
  return { isDuplicate, differs, offset, timestamp, scheduledId };
}
