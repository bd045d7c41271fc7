// The input that an assignor needs about a group.

import type { TopicId } from "@millrace/protocol";
import type { AssignorInput, AssignorMember } from "../assignors/assignor.js";
import { ASSIGNOR_DEFAULT } from "../assignors/index.js";
import { PartitionMap, type TopicPartitions, without } from "../partitions.js";
import type { Group, Member } from "../state/group-state.js";
import { type GroupTopic, topicsRead } from "./topics.js";

/** The assignor that most members ask for. */
export function chosenAssignor({ members }: Group): string {
  const votes = new Map<string, number>();
  for (const { settings } of members.values()) {
    if (settings.assignor !== null) {
      votes.set(settings.assignor, (votes.get(settings.assignor) ?? 0) + 1);
    }
  }
  const [first] = [...votes].sort(([a, m], [b, n]) => n - m || (a < b ? -1 : 1));
  return first?.[0] ?? ASSIGNOR_DEFAULT;
}

/** Pauses after each member. */
export function* assignorInput(
  group: Group,
  topics: readonly GroupTopic[],
): Generator<void, AssignorInput, void> {
  const topicIds = new Map<string, ReadonlySet<TopicId>>();
  const members: AssignorMember[] = [];
  const claimed = yield* claimedPartitions(group);
  for (const [id, member] of group.members) {
    yield;
    const { instanceId, pattern, topics: names } = member.settings;
    const key = JSON.stringify([pattern, names]);
    const wanted = topicIds.getOrInsertComputed(key, () => wantedTopics(member, topics));
    const partitions = partitionsBefore(group, id, claimed);
    members.push({ id, name: instanceId ?? id, topicIds: wanted, partitions });
  }
  const isWanted = ({ topicId }: GroupTopic): boolean =>
    [...topicIds.values()].some((wanted) => wanted.has(topicId));
  return { members, topics: topics.filter(isWanted) };
}

const wantedTopics = (member: Member, topics: readonly GroupTopic[]): ReadonlySet<TopicId> =>
  new Set(topicsRead(member, topics).map(({ topicId }) => topicId));

/** Every partition that some member shall have; undefined when members have nothing else anyway. */
function* claimedPartitions(group: Group): Generator<void, PartitionMap<true> | undefined, void> {
  const isMoving = [...group.holdings].some(
    ([memberId, { releasing, partitions }]) =>
      releasing.length > 0 || without(partitions, group.targets.get(memberId) ?? []).length > 0,
  );
  if (!isMoving) {
    return undefined;
  }
  const claimed = new PartitionMap<true>();
  for (const target of group.targets.values()) {
    yield;
    for (const list of target) {
      claimed.setAll(list, true);
    }
  }
  return claimed;
}

/**
 * Returns the member's current target, and the partitions that it still owns if their next owner
 * has left.
 */
function partitionsBefore(
  { holdings, targets }: Group,
  memberId: string,
  claimed: PartitionMap<true> | undefined,
): readonly TopicPartitions[] {
  const target = targets.get(memberId) ?? [];
  const holding = holdings.get(memberId);
  if (claimed === undefined || holding === undefined) {
    return target;
  }
  const unclaimed = [...holding.partitions, ...holding.releasing].map(
    ({ topicId, partitions }) => ({
      topicId,
      partitions: partitions.filter((partition) => claimed.get(topicId, partition) === undefined),
    }),
  );
  return [...target, ...unclaimed];
}
