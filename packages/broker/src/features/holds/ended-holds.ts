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
import { type HoldRules, UNREAD_MS_MAX } from "./rules.js";

/**
 * Whether the row has ended the group's hold on a partition. Without an offset there, the group has
 * missed records only if it has read the topic before. A compacted log keeps its start, so a later
 * offset before the row's belongs to a group that reads what is left.
 */
export function hasEnded({ offsets }: TopicPositions, partition: number, row: EndedHold): boolean {
  const stored = offsets.get(partition);
  const atMs = row.copiedAtMs ?? row.atMs;
  return stored === undefined
    ? [...offsets.values()].some(({ reachedAtMs }) => reachedAtMs < atMs)
    : stored.offset < row.offset && (row.cause !== "tombstones" || stored.committedAtMs < atMs);
}

const WAITED = `they had waited for ${UNREAD_MS_MAX / 86_400_000} days`;
const GO_ON = "To go on with the records that are left";

const texts: Record<EndedHold["cause"], Record<"cause" | "lost" | "remedy", string>> = {
  age: { lost: "records", cause: WAITED, remedy: GO_ON },
  disk: { lost: "records", cause: "a disk was filling up", remedy: GO_ON },
  tombstones: {
    lost: "tombstones",
    cause: `${WAITED}, or a disk was filling up`,
    remedy: "Discard what the group has built from those partitions, and let it read them again",
  },
};

const dayOf = (timeMs: number): string => new Date(timeMs).toISOString().slice(0, 10);

function lossIn(image: MetadataImage, positions: TopicPositions): GroupLoss | undefined {
  const { groupId, topic } = positions;
  const ended = [...endedHolds.of(topic.topicId).all(image)].filter(([partition, row]) =>
    hasEnded(positions, Number(partition), row),
  );
  const [partition, row] = ended[0] ?? [];
  if (row === undefined) {
    return undefined;
  }
  // The group would repeat what it has read in the other partitions.
  const partitions = ended.map(([number]) => number).join();
  const reset = pasteable`millrace groups reset-offsets ${groupId} --topic ${topic.name} --partition ${partitions} --to earliest`;
  const { cause, lost, remedy } = texts[row.cause];
  return {
    groupId,
    topicId: topic.topicId,
    isOfTombstones: ended.every(([, each]) => each.cause === "tombstones"),
    message: `Retention deleted ${lost} of ${topic.name}-${partition} that the group ${groupId} had not read, on ${dayOf(row.atMs)}, because ${cause}. ${remedy}: ${reset}`,
  };
}

/** Returns the losses of all groups of the coordinator, or of one. A loss lasts until its group moves on. */
export function lossesOf(
  image: MetadataImage,
  rules: HoldRules,
  coordinator: GroupCoordinator,
  groupId?: string,
): GroupLoss[] {
  const hasRows = (topicId: TopicId): boolean => endedHolds.of(topicId).stored(image) !== undefined;
  return (
    [...coordinator.positions(hasRows, groupId)]
      .filter((positions) => !positions.groupId.startsWith(DEAD_LETTER_MARKS_PREFIX))
      // Such a queue has lost only expired jobs.
      .filter((it) => !(it.isQueue && rules.queuesOf(it.topic.name).includes(it.groupId)))
      .flatMap((positions) => lossIn(image, positions) ?? [])
  );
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
  return [{ groupId, topicId: null, message, isOfTombstones: false }];
}
