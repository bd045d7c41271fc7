// The offsets of a group mark which letters of a dead-letter topic are finished.

import type { Offset } from "../ids.js";
import { GROUP_ID_LENGTH_MAX } from "../messages/groups/groups.js";
import { usualLengths } from "../schema.js";
import { encodeOffsetProgress } from "../stored/offset-progress.js";
import { encodeRanges, type OffsetRange } from "../stored/offset-ranges.js";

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

type MarkedTopic = Parameters<typeof deadLetterMarksGroup>[0];

const SUPERSEDED = "~superseded";

/** Returns the group that marks superseded letters. */
export const supersededMarksGroup = (topic: MarkedTopic): string =>
  deadLetterMarksGroup(topic).slice(0, GROUP_ID_LENGTH_MAX - SUPERSEDED.length) + SUPERSEDED;

/** Such a group's offsets say nothing about open letters, so it has no lag. */
export const marksSupersededLetters = (groupId: string): boolean =>
  groupId.startsWith(DEAD_LETTER_MARKS_PREFIX) && groupId.endsWith(SUPERSEDED);

/** Returns the id that a group of marks has for a topic's copy; undefined for any other group. */
export function marksGroupOfCopy(
  groupId: string,
  original: MarkedTopic,
  copy: MarkedTopic,
): string | undefined {
  if (groupId === supersededMarksGroup(original)) {
    return supersededMarksGroup(copy);
  }
  return groupId === deadLetterMarksGroup(original) ? deadLetterMarksGroup(copy) : undefined;
}

export const MARKS_BYTES_MAX: number = usualLengths.bytes;

export const TOO_MANY_MARKS =
  "about 21,000 such marks fit; choose the open letters between them as well, or finish those first";

/**
 * Returns the commit for merged ranges; undefined if they do not fit into one. It always has a
 * progress, by which the coordinator tells it from a reset of the marks.
 */
export function encodeMarks(
  ranges: readonly OffsetRange[],
): { readonly offset: Offset; readonly progress: Uint8Array } | undefined {
  const head = ranges[0]?.from === 0 ? ranges[0] : undefined;
  const offset = head?.to ?? 0;
  const done = encodeRanges(offset, ranges.slice(head === undefined ? 0 : 1));
  const progress = encodeOffsetProgress({ done, attempts: [], isRunning: false });
  return progress.length > MARKS_BYTES_MAX ? undefined : { offset, progress };
}
