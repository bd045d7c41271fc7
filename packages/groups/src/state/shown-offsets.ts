// A topic that is restored under another name has its groups' positions, so that a member that reads it
// repeats no work. Until then the copy adds nothing to a live group's offsets, lag and health.

import type { TopicId } from "@millrace/protocol";
import type { CommittedOffset, Group } from "./group-state.js";

/** Returns the offsets that count as the group's: all but those of a copy that it has not begun to read. */
export function shownOffsets({
  holdings,
  offsets,
}: Group): ReadonlyMap<TopicId, ReadonlyMap<number, CommittedOffset>> {
  const isAssigned = (topicId: TopicId): boolean =>
    [...holdings.values()].some(({ partitions }) =>
      partitions.some((it) => it.topicId === topicId),
    );
  const isShown = ([topicId, partitions]: [
    TopicId,
    ReadonlyMap<number, CommittedOffset>,
  ]): boolean => {
    for (const { isDormant } of partitions.values()) {
      if (isDormant !== true) {
        return true;
      }
    }
    return isAssigned(topicId);
  };
  const topics = [...offsets];
  return topics.every(isShown) ? offsets : new Map(topics.filter(isShown));
}
