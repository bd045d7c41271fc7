// Deletes expired snapshots, and the objects that no snapshot needs. The decision never uses an
// object's age, and a former controller deletes less than the current one, never more.

import type { ClusterMetadata } from "@millrace/controller";
import { readBarrier, roundsOf } from "@millrace/controller/internal";
import { inParallel } from "../partitions/in-parallel.js";
import { type Archive, isDamage, type ListedObject, type SnapshotName } from "./archive.js";
import { chunksOf } from "./chunk-list.js";
import type { Snapshot, SnapshotPartition } from "./formats.js";
import { tiersOf } from "./tiers.js";
import { PARALLEL_TRANSFERS } from "./uploader.js";

const SNAPSHOTS_MIN = 2;

const topicFolder = (generation: string, topicId: string): string => `${generation}/${topicId}`;

/** Lists the objects by topic folder, then by partition. */
async function listFolders(archive: Archive): Promise<Map<string, Map<number, ListedObject[]>>> {
  const folders = new Map<string, Map<number, ListedObject[]>>();
  for await (const object of archive.objects()) {
    const name = topicFolder(object.generation, object.topicId);
    const partitions = folders.get(name) ?? new Map<number, ListedObject[]>();
    const objects = partitions.get(object.partition) ?? [];
    objects.push(object);
    folders.set(name, partitions.set(object.partition, objects));
  }
  return folders;
}

/** Does nothing unless a snapshot from before `expiredBeforeMs` can go. */
export async function collectGarbage(
  archive: Archive,
  { controller, expiredBeforeMs }: { controller: ClusterMetadata; expiredBeforeMs: number },
): Promise<void> {
  const older = (await archive.snapshots()).slice(0, -SNAPSHOTS_MIN);
  const firstKept = older.findIndex(({ timeMs }) => timeMs >= expiredBeforeMs);
  const expired = firstKept < 0 ? older : older.slice(0, firstKept);
  if (expired.length === 0) {
    return;
  }
  for (const { key } of expired) {
    await archive.store.delete(key);
  }
  // The order matters: whatever is read after the listing knows every listed topic that is in use.
  const folders = await listFolders(archive);
  await readBarrier(controller);
  const generation = await archive.generation();
  const live = Array.from(controller.image.topicsById.keys());
  const tiers = tiersOf(controller.image);
  const kept = await archive.snapshots();
  // These states stop the rounds, and the snapshots may then not lead to the live tiers.
  const isForeign =
    tiers.some((tier) => tier.generation !== generation) ||
    (tiers.length > 0 && (kept.at(-1)?.number ?? 0) > roundsOf(controller.image).claimed);
  if (generation === undefined || kept[0] === undefined || isForeign) {
    return;
  }
  const oldest = await archive.readSnapshot(kept[0]);
  const garbage: ListedObject[][] = [];
  for (const entry of oldest.partitions) {
    const folder = folders.get(topicFolder(oldest.generation, entry.topicId));
    garbage.push(await superseded(archive, entry, folder?.get(entry.partition) ?? []));
  }
  for (const topicId of live) {
    folders.delete(topicFolder(generation, topicId));
  }
  await keepNamedTopics(archive, folders, kept);
  const unnamed = [...folders.values()].flatMap((partitions) => [...partitions.values()]);
  const objects = [...garbage, ...unnamed].flat();
  await inParallel(objects, ({ key }) => archive.store.delete(key), PARALLEL_TRANSFERS);
}

/**
 * Returns the objects up to the oldest snapshot's commit that this snapshot does not reach. Each
 * commit derives from the one before, so no later snapshot reaches them either.
 */
async function superseded(
  archive: Archive,
  { copy, partition, topicId }: SnapshotPartition,
  listed: readonly ListedObject[],
): Promise<ListedObject[]> {
  const candidates = listed.filter(({ commit }) => commit <= (copy?.commit ?? 0));
  if (copy === null || candidates.length <= copy.objectCount) {
    return [];
  }
  const reached = new Set<string>();
  const place = { ...copy, topicId, partition };
  try {
    for await (const { name } of chunksOf(archive, place, (ref) => reached.add(ref.name))) {
      reached.add(name);
    }
  } catch (error) {
    // The objects of a damaged manifest stay until a later snapshot is the oldest.
    if (isDamage(error)) {
      return [];
    }
    throw error;
  }
  return candidates.filter(({ name }) => !reached.has(name));
}

/** Removes the folders that a snapshot names from `folders`. */
async function keepNamedTopics(
  archive: Archive,
  folders: Map<string, unknown>,
  snapshots: readonly SnapshotName[],
): Promise<void> {
  for (const name of snapshots) {
    if (folders.size === 0) {
      return;
    }
    const { generation, partitions }: Snapshot = await archive.readSnapshot(name);
    for (const { topicId } of partitions) {
      folders.delete(topicFolder(generation, topicId));
    }
  }
}
