// Finds and verifies backups in an object store, without a running cluster.

import type { MetadataImage } from "@millrace/controller";
import { clusterTopicDefaults, importMetadata, topicDefaultsOf } from "@millrace/controller";
import { MillraceError, reasonOf } from "@millrace/protocol";
import type { ObjectStore } from "@millrace/runtime";
import { inParallel } from "../../../partitions/in-parallel.js";
import {
  Archive,
  type ArchiveRuntime,
  clusterSegment,
  isDamage,
  listSnapshots,
  type SnapshotName,
} from "../archive/archive.js";
import { hasBlocks } from "../archive/blocks.js";
import type { Chunk, Page, Snapshot, SnapshotPartition } from "../archive/formats.js";
import { type FoundManifest, findManifest } from "../archive/rebuild-manifest.js";
import { PARALLEL_TRANSFERS } from "../uploads/uploader.js";

export interface BackupQuery {
  /** Required if the store has the backups of several clusters. */
  readonly clusterId?: string | undefined;
  /** The newest backup that began at or before this time. Default: the newest. */
  readonly atMs?: number | undefined;
  /** The newest backup that has this topic. */
  readonly topic?: string | undefined;
}

export interface Backup {
  readonly archive: Archive;
  readonly name: SnapshotName;
  readonly snapshot: Snapshot;
  readonly image: MetadataImage;
}

/** A partition that lacks records from before the backup's time. */
export interface Shortfall {
  readonly topic: string;
  readonly partition: number;
  /** The first missing offset. */
  readonly offset: number;
  /** The offset at which the records continue. Absent if all later records are missing. */
  readonly endOffset?: number;
  /** The partition's upload was incomplete, so the backup cannot tell whether records followed. */
  readonly isIncomplete?: boolean;
  /** Only a manifest is damaged. Its chunks are intact, so a restore loses nothing. */
  readonly isHarmless?: boolean;
  readonly reason: string;
}

/** @throws MillraceError `CORRUPT_MESSAGE`, `UNSUPPORTED_VERSION` */
export async function openBackup(archive: Archive, name: SnapshotName): Promise<Backup> {
  const snapshot = await archive.readSnapshot(name);
  return { archive, name, snapshot, image: importMetadata(snapshot.metadata) };
}

/** @throws MillraceError `RESOURCE_NOT_FOUND`, `INVALID_ARGUMENT`, and as `openBackup` */
export async function findBackup(
  store: ObjectStore,
  runtime: ArchiveRuntime,
  { atMs = Number.POSITIVE_INFINITY, clusterId, topic }: BackupQuery,
): Promise<Backup> {
  const names = await listSnapshots(store, clusterId && clusterSegment(clusterId));
  const newest = new Map(names.map(({ cluster, timeMs }) => [cluster, timeMs]));
  if (newest.size > 1) {
    const clusters = Array.from(
      newest,
      ([id, ms]) => `${id} (newest: ${new Date(ms).toISOString()})`,
    );
    const message = `the store has backups of the clusters ${clusters.join(", ")}: choose one with --cluster`;
    throw new MillraceError("INVALID_ARGUMENT", message);
  }
  for (const name of names.filter(({ timeMs }) => timeMs <= atMs).reverse()) {
    const backup = await openBackup(new Archive(store, name.cluster, runtime), name);
    if (topic === undefined) {
      return backup;
    }
    const wanted = backup.image.topicsByName.get(topic)?.topicId;
    if (backup.snapshot.partitions.some((it) => it.topicId === wanted)) {
      return backup;
    }
  }
  const subject = topic === undefined ? "" : ` of the topic ${topic}`;
  const time = Number.isFinite(atMs) ? ` up to ${new Date(atMs).toISOString()}` : "";
  const owner = clusterId ? ` in the cluster ${clusterId}` : "";
  const message = `there is no backup${subject}${owner}${time}: check the URL with millrace backup list`;
  throw new MillraceError("RESOURCE_NOT_FOUND", message);
}

export const sizeOf = (partitions: readonly SnapshotPartition[]): number =>
  partitions.reduce((sum, { copy }) => sum + (copy?.sizeBytes ?? 0), 0);

/** Whether every partition's copy reaches the backup's cut. Earlier releases take no cuts. */
export const isOneMoment = ({ snapshot }: Backup): boolean =>
  snapshot.partitions.every(
    ({ copy, cutOffset }) => cutOffset !== undefined && (copy?.endOffset ?? 0) >= cutOffset,
  );

const shortfall = (
  { image }: Backup,
  { partition, topicId }: SnapshotPartition,
  details: Omit<Shortfall, "topic" | "partition">,
): Shortfall => ({ topic: image.topicsById.get(topicId)?.name ?? topicId, partition, ...details });

/** Returns the partitions that the round could not bring up to date. */
export const incompleteOf = (backup: Backup, partitions = backup.snapshot.partitions) =>
  partitions.flatMap((it) =>
    it.problem === null
      ? []
      : [
          shortfall(backup, it, {
            offset: it.copy?.endOffset ?? 0,
            isIncomplete: true,
            reason: it.problem,
          }),
        ],
  );

export interface CopyReader {
  /** Selects the chunks to read. Default: all. */
  readonly wants?: ((chunk: Chunk) => boolean) | undefined;
  /** Receives a verified chunk. */
  readonly consume: (chunk: Chunk, bytes: Uint8Array) => Promise<void> | void;
  /** Receives a damaged or missing part of a tier, and returns whether to continue after it. */
  readonly skip: (lost: Chunk | Page) => Promise<boolean> | boolean;
  /** Receives the damage of a manifest or page whose chunks were all found without it. */
  readonly onRebuilt?: (damage: Error) => void;
}

/** Reads a partition's chunks in order, up to the first damage that is not skipped. */
export async function readCopy(
  backup: Backup,
  entry: SnapshotPartition,
  { consume, onRebuilt, skip, wants }: CopyReader,
): Promise<Shortfall[]> {
  const { copy, partition, topicId } = entry;
  if (!copy?.manifest) {
    return [];
  }
  const { archive } = backup;
  const place = { ...copy, topicId, partition };
  const damage: Shortfall[] = [];
  let offset = copy.startOffset;
  /** Only a tier's damage may be skipped. */
  const skipOrThrow = async (lost: Chunk | Page, error: unknown): Promise<undefined> => {
    const { endOffset } = lost;
    const isTier = "blocks" in lost ? hasBlocks(lost) : endOffset <= (copy.tier?.endOffset ?? 0);
    if (!(isDamage(error) && isTier && (await skip(lost)))) {
      throw error;
    }
    damage.push(shortfall(backup, entry, { offset, endOffset, reason: reasonOf(error) }));
  };
  // A tiered log's start moves before its chunks are dropped.
  const remains = ({ endOffset, startOffset }: Chunk | Page): boolean =>
    endOffset > copy.startOffset && startOffset < (entry.cutOffset ?? copy.endOffset);
  const readAll = async ({ chunks, damage: cause, pages }: FoundManifest): Promise<void> => {
    if (cause !== undefined) {
      onRebuilt?.(cause);
    }
    for (const page of pages.filter(remains)) {
      const manifest = await findManifest(archive, place, page).catch((error: unknown) =>
        skipOrThrow(page, error),
      );
      if (manifest !== undefined) {
        await readAll(manifest);
      }
      offset = page.endOffset;
    }
    for (const chunk of chunks.filter(remains)) {
      const bytes =
        wants?.(chunk) === false
          ? undefined
          : await archive.read(place, chunk).catch((error: unknown) => skipOrThrow(chunk, error));
      if (bytes !== undefined) {
        await consume(chunk, bytes);
      }
      offset = chunk.endOffset;
    }
  };
  try {
    await readAll(await findManifest(archive, place));
  } catch (error) {
    if (!isDamage(error)) {
      throw error;
    }
    damage.push(shortfall(backup, entry, { offset, reason: reasonOf(error) }));
  }
  return damage;
}

/** Downloads every object of the backup, and returns the damage. */
export async function verifyBackup(
  backup: Backup,
  onBytes: (count: number) => void = () => undefined,
): Promise<Shortfall[]> {
  const damage: Shortfall[][] = [];
  const reader: CopyReader = { consume: (_chunk, { length }) => onBytes(length), skip: () => true };
  const verify = async (entry: SnapshotPartition): Promise<void> => {
    const onRebuilt = (cause: Error): void => {
      const offset = entry.copy?.startOffset ?? 0;
      damage.push([
        shortfall(backup, entry, { offset, isHarmless: true, reason: reasonOf(cause) }),
      ]);
    };
    damage.push(await readCopy(backup, entry, { ...reader, onRebuilt }));
  };
  await inParallel(backup.snapshot.partitions, verify, PARALLEL_TRANSFERS);
  return damage.flat();
}

/** Whether the missing records are tiered, so that no broker may have them on disk. */
export function isInTier(
  { image, snapshot }: Backup,
  { offset, partition, topic }: Shortfall,
): boolean {
  const topicId = image.topicsByName.get(topic)?.topicId;
  const entry = snapshot.partitions.find(
    (it) => it.topicId === topicId && it.partition === partition,
  );
  return offset < (entry?.copy?.tier?.endOffset ?? 0);
}

/** Returns the defaults that a topic had at the time of the backup. */
export const topicDefaultsIn = (
  { image, snapshot }: Backup,
  topic: string,
): Record<string, string> => ({
  ...topicDefaultsOf(snapshot.settings.map(({ key, value }) => [key, value] as const)),
  ...clusterTopicDefaults(image, topic),
});
