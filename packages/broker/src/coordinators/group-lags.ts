// How far the groups of this node are behind: committed offsets beside the ends of the partitions.

import type { GroupOverview } from "@millrace/groups";
import { checkedItem, queueProgress } from "@millrace/protocol";
import type { Partition } from "../partitions/partition.js";

export interface GroupLag
  extends Pick<GroupOverview, "groupId" | "state" | "memberCount" | "epoch"> {
  /** By topic, over its partitions; those without a replica here are left out. */
  readonly topics: readonly { readonly topic: string; readonly records: number }[];
  /** The number of partitions that were left out. */
  readonly omittedPartitions: number;
}

export type FindPartition = (topicId: string, partition: number) => Partition | undefined;

/** Returns the offset behind the last record that a group can read. */
export const openEnd = ({ lastStableOffset, log }: Partition): number =>
  Math.min(lastStableOffset, log.producers.transactions.visibleEnd);

/**
 * Returns the range of a partition that a group at `offset` has not processed. Records that
 * retention has deleted count no more.
 */
export function openRecords(
  partition: Partition,
  offset: number,
): { readonly from: number; readonly end: number; readonly count: number } {
  const end = openEnd(partition);
  const from = Math.max(offset, partition.logStartOffset);
  return { from, end, count: Math.max(0, end - from) };
}

/** Returns the number of records that a queue has finished beyond its offset. */
export function finishedIn(progress: Uint8Array | null | undefined): number {
  if (!progress) {
    return 0;
  }
  const { done, paged } = checkedItem(progress).as(queueProgress, "progress");
  return paged?.finished ?? done.reduce((sum, pair) => sum + pair.done, 0);
}

export function lagOf(group: GroupOverview, find: FindPartition): GroupLag {
  const { epoch, groupId, memberCount, state } = group;
  const topics: { topic: string; records: number }[] = [];
  let omittedPartitions = 0;
  for (const [topicId, offsets] of group.offsets) {
    let records = 0;
    let topic: string | undefined;
    for (const [number, { offset, progress }] of offsets) {
      const partition = find(topicId, number);
      if (partition === undefined) {
        omittedPartitions += 1;
      } else {
        topic = partition.topic;
        const finished = group.type === "share" ? finishedIn(progress) : 0;
        records += Math.max(0, openRecords(partition, offset).count - finished);
      }
    }
    if (topic !== undefined) {
      topics.push({ topic, records });
    }
  }
  return { groupId, state, memberCount, epoch, topics, omittedPartitions };
}

/** Returns the time since the group's last commit. */
export function idleMsOf({ offsets }: GroupOverview, nowMs: number): number {
  let lastMs = 0;
  for (const topic of offsets.values()) {
    for (const { committedAtMs = 0 } of topic.values()) {
      lastMs = Math.max(lastMs, committedAtMs);
    }
  }
  return Math.max(0, Math.round(nowMs - lastMs));
}
