// Deletes expired snapshots, and the garbage: objects that no kept snapshot and no live partition
// reaches. Manifests decide that, never an object's age or its commit number alone, because a store
// may hold two topics under one id. A former controller deletes less than the current one.

import type { ClusterMetadata, MetadataImage } from "@millrace/controller";
import {
  copyOf,
  type PartitionCopy,
  readBarrier,
  roundsOf,
  runningRestores,
} from "@millrace/controller/internal";
import { assertInvariant } from "@millrace/runtime/internal";
import { inParallel } from "../../../partitions/in-parallel.js";
import {
  type Archive,
  isDamage,
  type ListedObject,
  type PartitionFolder,
} from "../archive/archive.js";
import { readManifest } from "../archive/chunk-list.js";
import type { ObjectRef, Snapshot } from "../archive/formats.js";
import { tiersOf } from "../archive/tiers.js";
import { PARALLEL_TRANSFERS } from "../uploads/uploader.js";

const SNAPSHOTS_MIN = 2;

type PlacedCopy = PartitionCopy & PartitionFolder;

/** One partition's folder in the store. */
interface Folder {
  /** The objects that are garbage unless a manifest reaches them, by name. */
  readonly suspects: Map<string, ListedObject>;
  /** The manifests and pages that were followed. Copies share them, and each is read once. */
  readonly followed: Set<string>;
}

const folderName = ({ generation, partition, topicId }: PartitionFolder): string =>
  `${generation}/${topicId}/${partition}`;

const copiesIn = ({ partitions }: Snapshot): PlacedCopy[] =>
  partitions.flatMap(({ copy, partition, topicId }) =>
    copy === null ? [] : [{ ...copy, topicId, partition }],
  );

const livePartitions = ({ topicsById }: MetadataImage) =>
  [...topicsById.values()].flatMap(({ partitions }) => partitions);

const liveCopies = (image: MetadataImage): PlacedCopy[] =>
  livePartitions(image).flatMap(({ partition, topicId }) => {
    const copy = copyOf(image, { topicId, partition });
    return copy === undefined ? [] : [{ ...copy, topicId, partition }];
  });

/**
 * Does nothing unless a snapshot from before `expiredBeforeMs` can go. A backup stays while a
 * topic is being restored from it.
 * @throws MillraceError `CORRUPT_MESSAGE` for a damaged snapshot, which may reach any object
 */
export async function collectGarbage(
  archive: Archive,
  { controller, expiredBeforeMs }: { controller: ClusterMetadata; expiredBeforeMs: number },
): Promise<void> {
  const older = (await archive.snapshots()).slice(0, -SNAPSHOTS_MIN);
  const inUse = runningRestores(controller.image).map(([, { snapshot }]) => snapshot.key);
  const firstKept = older.findIndex((it) => it.timeMs >= expiredBeforeMs || inUse.includes(it.key));
  const expired = firstKept < 0 ? older : older.slice(0, firstKept);
  if (expired.length === 0) {
    return;
  }
  for (const { key } of expired) {
    await archive.store.delete(key);
  }
  // The order matters: whatever is read after the listing knows every listed object that is in use.
  const folders = await listFolders(archive);
  await readBarrier(controller);
  const generation = await archive.generation();
  const live = liveCopies(controller.image);
  const partitions = livePartitions(controller.image);
  const tiers = tiersOf(controller.image);
  const kept = await archive.snapshots();
  const last = kept.pop();
  // These states stop the rounds, and the snapshots may then not lead to the live tiers.
  const isForeign =
    tiers.some((tier) => tier.generation !== generation) ||
    (tiers.length > 0 && (last?.number ?? 0) > roundsOf(controller.image).claimed);
  if (generation === undefined || last === undefined || isForeign) {
    return;
  }
  const newest = copiesIn(await archive.readSnapshot(last));
  const oldest = copiesIn(await archive.readSnapshot(kept.shift() ?? last));
  const places = partitions.map(({ partition, topicId }) => ({ generation, topicId, partition }));
  sparePending(folders, places, { live, oldest, newest });
  await spareReached(archive, folders, [...live, ...oldest, ...newest]);
  for (const name of kept) {
    await spareReached(archive, folders, copiesIn(await archive.readSnapshot(name)));
  }
  for (const copy of [...live, ...oldest, ...newest]) {
    const isDoomed =
      copy.manifest && folders.get(folderName(copy))?.suspects.has(copy.manifest.name);
    assertInvariant(!isDoomed, "a manifest that is in use is no garbage", copy);
  }
  const garbage = [...folders.values()].flatMap(({ suspects }) => [...suspects.values()]);
  await inParallel(garbage, ({ key }) => archive.store.delete(key), PARALLEL_TRANSFERS);
}

async function listFolders(archive: Archive): Promise<Map<string, Folder>> {
  const folders = new Map<string, Folder>();
  for await (const object of archive.objects()) {
    const name = folderName(object);
    const folder: Folder = folders.get(name) ?? { suspects: new Map(), followed: new Set() };
    folder.suspects.set(object.name, object);
    folders.set(name, folder);
  }
  return folders;
}

/**
 * Spares the objects of live partitions that a manifest may reach later: those of an upload that is
 * not committed yet, and those of a copy whose snapshot has not arrived in the store yet.
 */
function sparePending(
  folders: ReadonlyMap<string, Folder>,
  places: readonly PartitionFolder[],
  copies: Readonly<Record<"live" | "oldest" | "newest", readonly PlacedCopy[]>>,
): void {
  const byFolder = (list: readonly PlacedCopy[]) => new Map(list.map((it) => [folderName(it), it]));
  const live = byFolder(copies.live);
  const [oldest, newest] = [byFolder(copies.oldest), byFolder(copies.newest)];
  for (const name of places.map(folderName)) {
    const suspects = folders.get(name)?.suspects;
    const [committed, saved] = [live.get(name)?.commit ?? 0, newest.get(name)?.commit ?? 0];
    // Commit numbers that began again say nothing until a snapshot has one of them.
    const settled = saved <= committed ? Math.min(saved, oldest.get(name)?.commit ?? 0) : 0;
    // A folder that is no larger than its live copy has no garbage, so it costs no request.
    const isLean = (suspects?.size ?? 0) <= (live.get(name)?.objectCount ?? 0);
    for (const object of suspects?.values() ?? []) {
      if (isLean || object.commit > settled) {
        suspects?.delete(object.name);
      }
    }
  }
}

/** Spares the objects that the copies reach. A manifest that cannot be read spares its folder. */
async function spareReached(
  archive: Archive,
  folders: ReadonlyMap<string, Folder>,
  copies: readonly PlacedCopy[],
): Promise<void> {
  const follow = async (folder: Folder, place: PartitionFolder, ref: ObjectRef): Promise<void> => {
    if (folder.suspects.size === 0 || folder.followed.has(ref.name)) {
      return;
    }
    folder.followed.add(ref.name);
    const { chunks, pages } = await readManifest(archive, place, ref);
    for (const { name } of [ref, ...chunks]) {
      folder.suspects.delete(name);
    }
    for (const page of pages) {
      await follow(folder, place, page);
    }
  };
  const spare = async (copy: PlacedCopy): Promise<void> => {
    const folder = folders.get(folderName(copy));
    try {
      if (folder && copy.manifest) {
        await follow(folder, copy, copy.manifest);
      }
    } catch (error) {
      if (!isDamage(error)) {
        throw error;
      }
      folder?.suspects.clear();
    }
  };
  await inParallel(copies, spare, PARALLEL_TRANSFERS);
}
