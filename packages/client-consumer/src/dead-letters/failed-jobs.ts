// Retries or drops the failed jobs of a queue, whose letters are in `TOPIC-dead`.

import { deadLetterTopicOf, isMillraceError } from "@millrace/protocol";
import {
  type LetterSource,
  type Settled,
  type SettleOptions,
  settleLetters,
} from "./letter-requests.js";
import { heldNotes, refusalIn } from "./replay-notes.js";

/** A queue's group and topic. */
export interface FailedJobSource extends LetterSource {
  readonly groupId: string;
  /** Gets the notes on jobs that stay failed. */
  readonly warn?: (text: string) => void;
}

const NONE: Settled = { outcomes: [], count: 0, isForeign: false, start: undefined };

/** Like `settleLetters`, for the letters of one queue. @throws MillraceError also if some could not be sent */
export async function settleFailedJobs(
  { groupId, warn, ...queue }: FailedJobSource,
  options: SettleOptions,
): Promise<Settled> {
  const topic = deadLetterTopicOf(queue.topic);
  const filter = { ...options.filter, group: groupId, source: queue.topic };
  const settled = await settleLetters({ ...queue, topic }, { ...options, filter }).catch(
    (error: unknown) => {
      // A queue has no dead-letter topic until its first worker starts.
      if (
        isMillraceError(error) &&
        error.code === "UNKNOWN_TOPIC_OR_PARTITION" &&
        !error.details?.["changed"]
      ) {
        return NONE;
      }
      throw error;
    },
  );
  for (const text of heldNotes(topic, settled.outcomes)) {
    warn?.(text);
  }
  const refusal = refusalIn(settled);
  if (refusal !== undefined) {
    throw refusal;
  }
  return settled;
}
