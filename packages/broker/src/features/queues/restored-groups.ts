// Fits the positions of groups and queues to restored logs.

import { encodeGroupRecord } from "@millrace/protocol";
import { deadLetterMarksGroup } from "@millrace/protocol/internal";
import type { OffsetRecord } from "../../cuts/coordinator-state.js";
import { inParallel } from "../../partitions/in-parallel.js";
import type { RestoredCluster, RestoredLog, StoredGroup, TopicPart } from "../feature-state.js";
import { cutProgress } from "./cut-progress.js";

/** Stores the positions of committed transactions, and lowers those beyond the end of their log. */
export async function repairGroups(cluster: RestoredCluster): Promise<void> {
  for (const { shard, state } of cluster.shards) {
    const stored = new Set(state.offsets);
    const records = [];
    for (const position of state.positions(cluster.isCommitted)) {
      const body = withinLog(position.body, cluster.logAt(position));
      if (body !== position.body || !stored.has(position)) {
        records.push(encodeGroupRecord({ ...position, body }));
      }
      cluster.report.loweredOffsets += Number(body !== null && body !== position.body);
    }
    await cluster.append(shard, records);
  }
}

/** New records get the offsets beyond the log's end, so a position must say nothing about those. */
function withinLog(
  position: OffsetRecord["body"],
  target: RestoredLog | undefined,
): OffsetRecord["body"] | null {
  if (target === undefined) {
    return null;
  }
  const cut = cutProgress(position, target.endOffset);
  return cut.offset < position.offset ? { ...cut, leaderEpoch: -1 } : cut;
}

/** Gives the groups of one coordinator their positions in a restored topic. */
export async function loadGroups(part: TopicPart): Promise<void> {
  const { broker, groups, partition, restore, restoreId: topicId } = part;
  const formerMarks = deadLetterMarksGroup(restore.source);
  const load = async ([storedId, group]: readonly [string, StoredGroup]): Promise<void> => {
    const groupId =
      storedId === formerMarks ? deadLetterMarksGroup({ name: restore.name, topicId }) : storedId;
    if (broker.groups.partitionOf(groupId) !== partition.partition) {
      return;
    }
    // A position beyond an incomplete partition would skip the records that get those offsets.
    const offsets = Array.from(group.offsets, ([number, position]) => ({
      ...cutProgress(position, part.endOffsetOf(number)),
      partition: number,
    }));
    const coordinator = await broker.groups.whenLoaded(groupId);
    part.assertCurrent();
    await coordinator.restoreOffsets({ groupId, share: group.share, topicId, offsets });
  };
  await inParallel([...groups], load);
}
