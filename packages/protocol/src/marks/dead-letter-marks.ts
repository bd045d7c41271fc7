// The offsets of a group mark which letters of a dead-letter topic are finished.

import { GROUP_ID_LENGTH_MAX } from "../messages/groups.js";

export const DEAD_LETTER_MARKS_PREFIX = "millrace-dead-letters-";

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
