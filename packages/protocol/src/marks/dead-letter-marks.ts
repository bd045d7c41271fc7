// The offsets of a group mark which letters of a dead-letter topic are finished.

import type { Offset } from "../ids.js";
import { GROUP_ID_LENGTH_MAX } from "../messages/groups/groups.js";
import { decodeOffsetProgress } from "../stored/offset-progress.js";

export const DEAD_LETTER_MARKS_PREFIX = "millrace-dead-letters-";

/** The marks have this as their metadata once a job has run again under a generated id. */
export const HAS_RETRIES = "has-retries";

/** A name that is too long is cut, and the topic's id keeps it unique. No topic name has a "~". */
export function deadLetterMarksGroup(topic: {
  readonly name: string;
  readonly topicId: string;
}): string {
  const whole = DEAD_LETTER_MARKS_PREFIX + topic.name;
  return whole.length <= GROUP_ID_LENGTH_MAX
    ? whole
    : `${whole.slice(0, GROUP_ID_LENGTH_MAX - topic.topicId.length - 1)}~${topic.topicId}`;
}

/** The offsets from `from` to just before `to`. */
export interface LetterSpan {
  readonly from: Offset;
  readonly to: Offset;
}

/** Returns the offsets that a partition's stored marks cover, in order. */
export function finishedLetters({
  offset,
  progress,
}: {
  readonly offset: Offset;
  readonly progress: Uint8Array | null;
}): LetterSpan[] {
  let at = offset;
  const ranges = progress === null ? [] : decodeOffsetProgress(progress).done;
  const spans = ranges.map(({ done, open }) => {
    const from = at + open;
    at = from + done;
    return { from, to: at };
  });
  return [{ from: 0, to: offset }, ...spans];
}
