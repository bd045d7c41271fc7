// The partitions and leaders of the topic that a request's path names.

import type { TopicImage } from "@millrace/controller";
import { MillraceError } from "@millrace/protocol";

/** @throws MillraceError `UNKNOWN_TOPIC_OR_PARTITION` */
export function assertPartition({ name, partitions }: TopicImage, partition: number): void {
  if (partition >= partitions.length) {
    throw new MillraceError(
      "UNKNOWN_TOPIC_OR_PARTITION",
      `the topic ${name} has no partition ${partition}: choose one from 0 to ${partitions.length - 1}`,
    );
  }
}

/** Groups items by the leader of their partition, which is -1 if it has none. */
export function byLeader<Item extends { readonly partition: number }>(
  topic: TopicImage,
  items: readonly Item[],
): [leader: number, items: Item[]][] {
  return [...Map.groupBy(items, ({ partition }) => topic.partitions[partition]?.leader ?? -1)];
}

export const noLeader = (topic: string, partition: number | undefined): MillraceError =>
  new MillraceError("LEADER_NOT_AVAILABLE", `the partition ${topic}-${partition} has no leader`);
