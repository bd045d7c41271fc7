// A part of a topic's restore: the work of one partition's leader. Each part can be repeated, and
// then continues with what the partition has.

import type { TopicRestore } from "@millrace/controller";
import { MillraceError, type TopicId } from "@millrace/protocol";
import type { Partition } from "../../../partitions/partition.js";
import { batchesOf } from "../archive/blocks.js";
import type { Chunk, SnapshotPartition } from "../archive/formats.js";
import { type Backup, readCopy } from "../backups/backups.js";
import { beforeCut } from "../restore/before-cut.js";
import type { StorageBroker } from "../services.js";

export interface Part {
  readonly broker: StorageBroker;
  readonly backup: Backup;
  readonly restore: TopicRestore;
  /** The new topic's id. */
  readonly restoreId: TopicId;
  readonly partition: Partition;
  /** @throws MillraceError once the restore, or the leadership that began the part, has ended */
  readonly assertCurrent: () => void;
  /** Takes the number of restored bytes so far. */
  readonly onProgress: (doneBytes: number) => Promise<void>;
  /** Stores the first offset that may differ from the original's. The lowest one counts. */
  readonly onFork: (offset: number) => Promise<void>;
}

/** Returns a topic's partitions in the backup, by their numbers. */
export function entriesOf(backup: Backup, topic: string): ReadonlyMap<number, SnapshotPartition> {
  const topicId = backup.image.topicsByName.get(topic)?.topicId;
  const entries = backup.snapshot.partitions.filter((entry) => entry.topicId === topicId);
  return new Map(entries.map((entry) => [entry.partition, entry]));
}

/** Returns the offset after the partition's last record in the backup. */
export const endOf = (entry: SnapshotPartition | undefined): number =>
  Math.min(entry?.copy?.endOffset ?? 0, entry?.cutOffset ?? Number.POSITIVE_INFINITY);

/** Whether the copy has all records before the cut, and so all of a committed transaction. */
export const isAtCut = (entry: SnapshotPartition): boolean => endOf(entry) === entry.cutOffset;

/**
 * Passes on the partition's batches before the cut, chunk by chunk.
 * @throws MillraceError `CORRUPT_MESSAGE` at the first damage
 */
export async function readIntact(
  backup: Backup,
  entry: SnapshotPartition,
  use: (batches: Uint8Array) => Promise<void> | void,
  wants?: (chunk: Chunk) => boolean,
): Promise<void> {
  const [damage] = await readCopy(backup, entry, {
    consume: (chunk, bytes) => use(beforeCut(batchesOf(chunk, bytes), entry)),
    skip: () => false,
    wants,
  });
  if (damage !== undefined) {
    const { offset, partition, reason, topic } = damage;
    const message = `the backup lacks ${topic}-${partition} from offset ${offset} on: ${reason}`;
    throw new MillraceError("CORRUPT_MESSAGE", message);
  }
}
