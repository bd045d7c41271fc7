// Fits the positions of groups and queues to restored logs.

import { changedPages } from "@millrace/groups/internal";
import { encodeGroupRecord } from "@millrace/protocol";
import { marksGroupOfCopy } from "@millrace/protocol/internal";
import type { Position } from "../../../cuts/coordinator-state.js";
import { inParallel } from "../../../partitions/in-parallel.js";
import type { RestoredCluster, RestoredLog, StoredGroup, TopicPart } from "../../feature-state.js";
import { admitPages } from "./copied-pages.js";
import { truncateProgress } from "./truncate-progress.js";

/** Stores the positions of committed transactions, and lowers those beyond the end of their log. */
export async function repairGroups(cluster: RestoredCluster): Promise<void> {
  for (const { shard, state } of cluster.shards) {
    const stored = new Set(state.offsets);
    // The old cluster may have granted permits after the backup.
    const records = Array.from(state.groupsWithBuckets, (groupId) =>
      encodeGroupRecord({ kind: "bucket", groupId, body: null }),
    );
    for (const record of state.positions(cluster.isCommitted)) {
      const position = state.positionOf(record);
      const body = withinLog(position, cluster.logAt(record), state.isQueue(record.groupId));
      if (body !== position || !stored.has(record)) {
        for (const page of changedPages(record, position.pages, body?.pages)) {
          records.push(encodeGroupRecord(page));
        }
        records.push(encodeGroupRecord({ ...record, body }));
      }
      cluster.report.loweredOffsets += Number(body !== null && body !== position);
    }
    await cluster.append(shard, records);
  }
}

/** New records get the offsets beyond the log's end, so a position must say nothing about those. */
function withinLog(
  position: Position,
  target: RestoredLog | undefined,
  isQueue: boolean,
): Position | null {
  if (target === undefined) {
    return null;
  }
  const cut = truncateProgress(position, target.endOffset);
  // A group's epoch is that of its last record. A queue's is that of its leader, and still holds.
  return cut.offset < position.offset && !isQueue ? { ...cut, leaderEpoch: -1 } : cut;
}

/** Gives the groups of one coordinator their positions in a restored topic. */
export async function loadGroups(part: TopicPart): Promise<void> {
  const { broker, groups, partition, restore, restoreId: topicId } = part;
  const load = async ([storedId, group]: readonly [string, StoredGroup]): Promise<void> => {
    const groupId =
      marksGroupOfCopy(storedId, restore.source, { name: restore.name, topicId }) ?? storedId;
    if (broker.groups.partitionOf(groupId) !== partition.partition) {
      return;
    }
    // A position beyond an incomplete partition would skip the records that get those offsets.
    const fitted = Array.from(group.offsets, ([number, position]) => ({
      ...truncateProgress(position, part.endOffsetOf(number)),
      partition: number,
    }));
    const offsets = await Promise.all(fitted.map((position) => admitPages(broker, position)));
    const coordinator = await broker.groups.whenLoaded(groupId);
    part.assertCurrent();
    await coordinator.restoreOffsets({ groupId, share: group.share, topicId, offsets });
  };
  await inParallel([...groups], load);
}
