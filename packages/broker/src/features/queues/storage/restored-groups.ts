// Fits the positions of groups and queues to restored logs.

import { changedPages, positionEpochOf } from "@millrace/groups/internal";
import { encodeGroupRecord } from "@millrace/protocol";
import { marksGroupOfCopy } from "@millrace/protocol/internal";
import type { Position } from "../../../cuts/coordinator-state.js";
import { inParallel } from "../../../partitions/in-parallel.js";
import type { RestoredCluster, RestoredLog, StoredGroup, TopicPart } from "../../feature-state.js";
import { admitPages } from "./copied-pages.js";
import { truncateProgress } from "./truncate-progress.js";

const LOST =
  "a restored group had read records that were lost, so it continues where the loss began";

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
  const partitions = broker.controller.image.topicsById.get(topicId)?.partitions ?? [];
  const load = async ([storedId, group]: readonly [string, StoredGroup]): Promise<void> => {
    const groupId =
      marksGroupOfCopy(storedId, restore.source, { name: restore.name, topicId }) ?? storedId;
    if (broker.groups.partitionOf(groupId) !== partition.partition) {
      return;
    }
    const offsets = [];
    for (const [number, position] of group.offsets) {
      // Other records take the offsets of those that the backup lacks, or that its log had lost.
      const epoch = positionEpochOf(position, group.share !== undefined);
      const fitted = truncateProgress(position, await part.epochEndOf(number, epoch));
      if (fitted.offset < Math.min(position.offset, part.endOffsetOf(number))) {
        const fields = { groupId, topic: restore.name, partition: number, offset: fitted.offset };
        broker.runtime.logger.warn(fields, LOST);
      }
      const positionEpoch = partitions[number]?.leaderEpoch ?? -1;
      offsets.push(await admitPages(broker, { ...fitted, partition: number, positionEpoch }));
    }
    const coordinator = await broker.groups.whenLoaded(groupId);
    part.assertCurrent();
    await coordinator.restoreOffsets({ groupId, share: group.share, topicId, offsets });
  };
  await inParallel([...groups], load);
}
