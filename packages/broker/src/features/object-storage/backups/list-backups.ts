// Lists a cluster's own backups for clients that cannot reach the object store.

import { MillraceError, type ResponseOf, reasonOf } from "@millrace/protocol";
import { ObjectStoreError } from "@millrace/runtime";
import { type Archive, isDamage, type SnapshotName } from "../archive/archive.js";
import type { BackupContext } from "../uploads/uploader.js";
import { incompleteOf, isOneMoment, openBackup, sizeOf } from "./backups.js";

type Listing = ResponseOf<"listBackups">;

const TIMES_MAX = 10_000;

async function contentOf(archive: Archive, name: SnapshotName): Promise<Listing["backup"]> {
  const { timeMs } = name;
  try {
    const backup = await openBackup(archive, name);
    const sizes = new Map<string, number>();
    for (const entry of backup.snapshot.partitions) {
      sizes.set(entry.topicId, (sizes.get(entry.topicId) ?? 0) + sizeOf([entry]));
    }
    const topics = [...backup.image.topicsById.values()]
      .filter(({ isInternal, topicId }) => !isInternal && sizes.has(topicId))
      .map((topic) => ({
        name: topic.name,
        partitions: topic.partitions.length,
        sizeBytes: sizes.get(topic.topicId) ?? 0,
      }));
    const state = incompleteOf(backup).length === 0 ? "complete" : "incomplete";
    return { timeMs, state, isOneMoment: isOneMoment(backup), topics };
  } catch (error) {
    if (!isDamage(error)) {
      throw error;
    }
    return { timeMs, state: "damaged", isOneMoment: false, topics: [] };
  }
}

/** @throws MillraceError `KAFKA_STORAGE_ERROR` if the store fails */
export async function listBackups(context: BackupContext, atMs: number | null): Promise<Listing> {
  try {
    const archive = await context.openArchive();
    const names = await archive.snapshots();
    const chosen = names.findLast(({ timeMs }) => atMs === null || timeMs <= atMs);
    return {
      timesMs: names.slice(-TIMES_MAX).map(({ timeMs }) => timeMs),
      backup: chosen === undefined ? null : await contentOf(archive, chosen),
    };
  } catch (error) {
    const message = `cannot read the backups: ${reasonOf(error)}`;
    throw error instanceof ObjectStoreError
      ? new MillraceError("KAFKA_STORAGE_ERROR", message, { cause: error })
      : error;
  }
}
