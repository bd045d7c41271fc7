// Tells which groups retention has stopped waiting for.

import {
  type EndedHold,
  endedHolds,
  expiredGroups,
  type MetadataImage,
} from "@millrace/controller";
import type { GroupCoordinator, TopicPositions } from "@millrace/groups";
import { DEAD_LETTER_MARKS_PREFIX, pasteable, type TopicId } from "@millrace/protocol";
import type { GroupLoss } from "../../extensions.js";
import { UNREAD_MS_MAX } from "./rules.js";

/**
 * Whether the row has ended the group's hold on a partition. Without an offset there, the group has
 * missed records only if it has read the topic before.
 */
export function hasEnded({ offsets }: TopicPositions, partition: number, row: EndedHold): boolean {
  const stored = offsets.get(partition);
  return stored === undefined
    ? [...offsets.values()].some(({ reachedAtMs }) => reachedAtMs < row.atMs)
    : stored.offset < row.offset;
}

const causes: Record<EndedHold["cause"], string> = {
  age: `they had waited for ${UNREAD_MS_MAX / 86_400_000} days`,
  disk: "a disk was filling up",
};

const dayOf = (timeMs: number): string => new Date(timeMs).toISOString().slice(0, 10);

function lossIn(image: MetadataImage, positions: TopicPositions): GroupLoss | undefined {
  const { groupId, topic } = positions;
  const [partition, row] =
    [...endedHolds.of(topic.topicId).all(image)].find(([number, each]) =>
      hasEnded(positions, Number(number), each),
    ) ?? [];
  const reset = pasteable`millrace groups reset-offsets ${groupId} --topic ${topic.name} --to earliest`;
  return (
    row && {
      groupId,
      topicId: topic.topicId,
      message: `Retention deleted records of ${topic.name}-${partition} that the group ${groupId} had not read, on ${dayOf(row.atMs)}, because ${causes[row.cause]}. To go on with the records that are left: ${reset}`,
    }
  );
}

/** Returns the losses of all groups of the coordinator, or of one. A loss lasts until its group moves on. */
export function lossesOf(
  image: MetadataImage,
  coordinator: GroupCoordinator,
  groupId?: string,
): GroupLoss[] {
  const hasRows = (topicId: TopicId): boolean => endedHolds.of(topicId).stored(image) !== undefined;
  return [...coordinator.positions(hasRows, groupId)]
    .filter((positions) => !positions.groupId.startsWith(DEAD_LETTER_MARKS_PREFIX))
    .flatMap((positions) => lossIn(image, positions) ?? []);
}

/** Returns the loss of a group that has had no offsets since they expired. */
export function expiryOf(
  image: MetadataImage,
  coordinator: GroupCoordinator,
  groupId: string,
): GroupLoss[] {
  const atMs = expiredGroups.get(image, groupId);
  if (atMs === undefined || coordinator.positions(() => true, groupId).next().done !== true) {
    return [];
  }
  const reset = pasteable`millrace groups reset-offsets ${groupId} --topic TOPIC --to earliest`;
  const message = `The offsets of the idle group ${groupId} expired on ${dayOf(atMs)}, because groups filled the broker's memory. It would repeat or skip records. To choose where it goes on: ${reset}`;
  return [{ groupId, topicId: null, message }];
}
