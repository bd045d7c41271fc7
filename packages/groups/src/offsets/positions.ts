// The groups' positions as retention sees them.

import type { TopicId } from "@millrace/protocol";
import { type GroupTopic, reads } from "../assignment/topics.js";
import { maySubscribeTo } from "../classic/subscription.js";
import { type CommittedOffset, type Group, memberCountOf } from "../state/group-state.js";
import { type GroupKind, kindOf } from "./position-epoch.js";

/** A group's offsets in one topic. It has at least one. */
export interface TopicPositions extends GroupKind {
  readonly groupId: string;
  readonly hasMembers: boolean;
  readonly topic: GroupTopic;
  /** Whether a member subscribes to the topic. */
  readonly isRead: boolean;
  readonly offsets: ReadonlyMap<number, CommittedOffset>;
}

const isReadBy = ({ classicMembers, members }: Group, topic: GroupTopic): boolean =>
  [...members.values()].some((member) => reads(member, topic)) ||
  [...classicMembers.values()].some(({ protocols }) =>
    protocols.some(({ metadata }) => maySubscribeTo(metadata, topic.name)),
  );

/** @param topicOf returns undefined for a topic to leave out */
export function* positionsOf(
  groupId: string,
  group: Group,
  topicOf: (topicId: TopicId) => GroupTopic | undefined,
): Generator<TopicPositions, void, void> {
  const common = { ...kindOf(group), groupId, hasMembers: memberCountOf(group) > 0 };
  for (const [topicId, offsets] of group.offsets) {
    const topic = offsets.size > 0 ? topicOf(topicId) : undefined;
    if (topic !== undefined) {
      yield { ...common, topic, isRead: isReadBy(group, topic), offsets };
    }
  }
}
