// Deleting offsets: with their group, or because their topic is gone. Large groups take several
// steps, since the records of each have to fit into one batch.

import type { TopicId } from "@millrace/protocol";
import { Budget } from "@millrace/runtime";
import { type CommandOf, type GroupDecision, refused } from "../command.js";
import type { StateRecord } from "../state/apply.js";
import {
  type CommittedOffset,
  type Group,
  type GroupState,
  memberCountOf,
} from "../state/group-state.js";

export const STEP_RECORDS_MAX = new Budget("group.deletion.records", 2_000);

/** The deletion of each committed offset that `isGone` names. */
export function* deletions(
  groupId: string,
  { offsets }: Group,
  isGone: (offset: CommittedOffset, topicId: string) => boolean,
): Generator<StateRecord, void, void> {
  for (const [topicId, partitions] of offsets) {
    for (const [partition, offset] of partitions) {
      if (isGone(offset, topicId)) {
        yield { kind: "offset", groupId, topicId, partition, body: null };
      }
    }
  }
}

export function deleteGroup(
  { groups, pendingOffsets }: GroupState,
  { groupId }: CommandOf<"delete">,
): GroupDecision<"delete"> {
  const group = groups.get(groupId);
  if (group === undefined) {
    return refused("GROUP_ID_NOT_FOUND", `there is no group ${groupId}`);
  }
  if (memberCountOf(group) > 0) {
    return refused(
      "NON_EMPTY_GROUP",
      `${groupId} has members (${memberCountOf(group)}); stop them first`,
    );
  }
  const pending = [...pendingOffsets.values()].filter((each) => each.groupId === groupId);
  const records: readonly StateRecord[] = [
    ...pending.map(
      ({ producerId }): StateRecord => ({
        kind: "pending",
        groupId,
        producerId,
        body: null,
      }),
    ),
    ...deletions(groupId, group, () => true),
  ];
  const isDone = records.length < STEP_RECORDS_MAX.limit;
  return {
    answer: isDone,
    records: isDone
      ? [...records, { kind: "group", groupId, body: null }]
      : records.slice(0, STEP_RECORDS_MAX.limit),
    mayUseReserve: true,
    isDivisible: true,
  };
}

export function deleteOffsets(
  { groups }: GroupState,
  { epoch, groupId, partitions }: CommandOf<"deleteOffsets">,
): GroupDecision<"deleteOffsets"> {
  const group = groups.get(groupId);
  if (group?.epoch !== epoch) {
    return { answer: false };
  }
  const isCommitted = (one: { topicId: TopicId; partition: number }): boolean =>
    group.offsets.get(one.topicId)?.has(one.partition) ?? false;
  const records = partitions
    .filter(isCommitted)
    .map((one): StateRecord => ({ kind: "offset", groupId, ...one, body: null }));
  return { answer: true, records, mayUseReserve: true, isDivisible: true };
}

/** A topic that is created again under its name has another id, and begins without offsets. */
export function topicsRemoved(
  { groups }: GroupState,
  { topicIds }: CommandOf<"topicsRemoved">,
): GroupDecision<"topicsRemoved"> {
  const records: StateRecord[] = [];
  for (const [groupId, group] of groups) {
    if (
      records.length < STEP_RECORDS_MAX.limit &&
      topicIds.some((topicId) => group.offsets.has(topicId))
    ) {
      records.push(...deletions(groupId, group, (_, topicId) => topicIds.includes(topicId)));
    }
  }
  return {
    answer: records.length < STEP_RECORDS_MAX.limit,
    records: records.slice(0, STEP_RECORDS_MAX.limit),
    mayUseReserve: true,
    isDivisible: true,
  };
}
