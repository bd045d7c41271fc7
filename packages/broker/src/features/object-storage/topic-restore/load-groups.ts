// Gives the groups of one coordinator their positions in the new topic.

import type { TopicId } from "@millrace/protocol";
import { GROUP_ID_LENGTH_MAX } from "@millrace/protocol/internal";
import { inParallel } from "../../../partitions/in-parallel.js";
import { cutProgress } from "../../queues/cut-progress.js";
import { endOf, entriesOf, type Part } from "./part.js";
import type { StoredGroup, StoredGroups } from "./stored-groups.js";

const MARKS_PREFIX = "millrace-dead-letters-";

/** Returns the group whose offsets mark a topic's finished dead letters, as the clients name it. */
function marksGroupOf({ name, topicId }: { name: string; topicId: TopicId }): string {
  const whole = MARKS_PREFIX + name;
  return whole.length <= GROUP_ID_LENGTH_MAX
    ? whole
    : `${whole.slice(0, GROUP_ID_LENGTH_MAX - topicId.length - 1)}~${topicId}`;
}

export async function loadGroups(part: Part, stored: StoredGroups["groups"]): Promise<void> {
  const { backup, broker, partition, restore, restoreId: topicId } = part;
  const entries = entriesOf(backup, restore.source.name);
  const formerMarks = marksGroupOf(restore.source);
  const load = async ([storedId, group]: readonly [string, StoredGroup]): Promise<void> => {
    const groupId =
      storedId === formerMarks ? marksGroupOf({ name: restore.name, topicId }) : storedId;
    if (broker.groups.partitionOf(groupId) !== partition.partition) {
      return;
    }
    // A position beyond an incomplete partition would skip the records that get those offsets.
    const offsets = Array.from(group.offsets, ([number, position]) => ({
      ...cutProgress(position, endOf(entries.get(number))),
      partition: number,
    }));
    const coordinator = await broker.groups.whenLoaded(groupId);
    part.assertCurrent();
    await coordinator.restoreOffsets({ groupId, share: group.share, topicId, offsets });
  };
  await inParallel([...stored], load);
}
