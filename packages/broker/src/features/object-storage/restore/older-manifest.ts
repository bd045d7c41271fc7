// Finds a substitute for a damaged manifest that cannot be rebuilt. The chunks of an older backup are
// still there, and they are usually most of the partition.

import { reasonOf } from "@millrace/protocol";
import { isDamage } from "../archive/archive.js";
import type { SnapshotPartition } from "../archive/formats.js";
import { findManifest } from "../archive/rebuild-manifest.js";
import type { Backup, Shortfall } from "../backups/backups.js";

export interface Substitute {
  readonly entry: SnapshotPartition;
  readonly loss: Pick<Shortfall, "offset" | "reason">;
}

/** Returns an error that is damage, and throws any other. */
function damageOnly(error: unknown): Error {
  if (!isDamage(error)) {
    throw error;
  }
  return error as Error;
}

async function manifestDamage(
  { archive }: Backup,
  { copy, partition, topicId }: SnapshotPartition,
): Promise<Error | undefined> {
  return copy?.manifest
    ? await findManifest(archive, { ...copy, topicId, partition }).then(() => undefined, damageOnly)
    : undefined;
}

/** Returns undefined if the manifest is usable, or if no older backup has any of its records. */
export async function olderManifest(
  backup: Backup,
  entry: SnapshotPartition,
): Promise<Substitute | undefined> {
  const { copy, partition, topicId } = entry;
  const damage = await manifestDamage(backup, entry);
  if (copy === null || damage === undefined) {
    return undefined;
  }
  const names = (await backup.archive.snapshots()).filter((it) => it.number < backup.name.number);
  for (const name of names.reverse()) {
    const snapshot = await backup.archive.readSnapshot(name).catch(damageOnly);
    if (snapshot instanceof Error) {
      continue;
    }
    const older = snapshot.partitions.find(
      (it) => it.topicId === topicId && it.partition === partition,
    )?.copy;
    // A copy that was longer has records that the log has lost since.
    const isPart = older && copy.startOffset < older.endOffset && older.endOffset <= copy.endOffset;
    if (!isPart || older.generation !== copy.generation) {
      return undefined;
    }
    const startOffset = Math.max(older.startOffset, copy.startOffset);
    const substitute = { ...entry, copy: { ...older, startOffset } };
    if ((await manifestDamage(backup, substitute)) === undefined) {
      const time = new Date(name.timeMs).toISOString();
      const reason = `${reasonOf(damage)}; the earlier records are from the backup of ${time}`;
      return { entry: substitute, loss: { offset: older.endOffset, reason } };
    }
  }
  return undefined;
}
