// The partitions of a share group's member. Members share them, so nothing is ever revoked, and the
// assignment is computed when it is needed instead of being stored.

import type { TopicPartitions } from "../partitions.js";
import type { Group } from "../state/group-state.js";
import { type GroupTopic, reads, topicsRead } from "./topics.js";

/** Up to this many pairs of a member and a partition, every member gets every partition. */
const PAIRS_MAX = 10_000;

export function shareAssignment(
  { members }: Pick<Group, "members">,
  memberId: string,
  allTopics: readonly GroupTopic[],
): TopicPartitions[] {
  const member = members.get(memberId);
  const topics = member === undefined ? [] : topicsRead(member, allTopics);
  return topics.map((topic) => {
    const { partitionCount, topicId } = topic;
    const all = Array.from({ length: partitionCount }, (_, partition) => partition);
    const sharers = Math.ceil(PAIRS_MAX / partitionCount);
    if (members.size <= sharers) {
      return { topicId, partitions: all };
    }
    // The topic's readers form a ring, and each partition takes the next `sharers` of them.
    const readers = [...members].filter(([, other]) => reads(other, topic)).map(([id]) => id);
    const place = readers.filter((id) => id < memberId).length;
    const ring = readers.length;
    const isOwn = (partition: number): boolean =>
      (place + ring - ((partition * sharers) % ring)) % ring < sharers;
    return { topicId, partitions: all.filter(isOwn) };
  });
}
