// Deletes expired snapshots, and the garbage: objects that no kept snapshot and no live partition
// reaches. Manifests decide that, never an object's age or its commit number alone, because a store
// may hold two topics under one id. A former controller deletes less than the current one.

import type { ClusterMetadata, MetadataImage } from "@millrace/controller";
import { copyOf, readBarrier, roundsOf, runningRestores } from "@millrace/controller";
import { assertInvariant, ObjectStoreError } from "@millrace/runtime";
import { inParallel } from "../../../partitions/in-parallel.js";
import {
  type Archive,
  isDamage,
  type ListedObject,
  type PartitionFolder,
} from "../archive/archive.js";
import { readManifest } from "../archive/chunk-list.js";
import type { ObjectRef } from "../archive/formats.js";
import { tiersOf } from "../archive/tiers.js";
import { PARALLEL_TRANSFERS } from "../uploads/uploader.js";
import {
  byFolder,
  type Copies,
  copiesIn,
  folderName,
  type KeptCopies,
  type PlacedCopy,
  type SnapshotSteps,
} from "./snapshot-steps.js";

const SNAPSHOTS_MIN = 2;

/** One partition's folder in the store. */
interface Folder {
  /** The objects that are garbage unless a manifest reaches them, by name. */
  readonly suspects: Map<string, ListedObject>;
  /** The manifests and pages that were followed. Copies share them, and each is read once. */
  readonly followed: Set<string>;
}

const livePartitions = ({ topicsById }: MetadataImage) =>
  [...topicsById.values()].flatMap(({ partitions }) => partitions);

const liveCopies = (image: MetadataImage): PlacedCopy[] =>
  livePartitions(image).flatMap(({ partition, topicId }) => {
    const copy = copyOf(image, { topicId, partition });
    return copy === undefined ? [] : [{ ...copy, topicId, partition }];
  });

interface Collection {
  readonly controller: ClusterMetadata;
  readonly expiredBeforeMs: number;
  readonly steps: SnapshotSteps;
  /** Resolves when the backup round that runs at the call has ended. */
  readonly whenRoundEnds: () => Promise<void> | undefined;
}

/**
 * Does nothing unless a snapshot from before `expiredBeforeMs` can go. A backup stays while a
 * topic is being restored from it. Backup rounds may run meanwhile.
 * @returns the store's first refusal to delete an object, as under a lock; a later collection tries again
 * @throws MillraceError `CORRUPT_MESSAGE` for a damaged snapshot, which may reach any object
 */
export async function collectGarbage(
  archive: Archive,
  collection: Collection,
): Promise<ObjectStoreError | undefined> {
  const { controller, expiredBeforeMs } = collection;
  const older = (await archive.snapshots()).slice(0, -SNAPSHOTS_MIN);
  const inUse = runningRestores(controller.image).map(([, { snapshot }]) => snapshot.key);
  const firstKept = older.findIndex((it) => it.timeMs >= expiredBeforeMs || inUse.includes(it.key));
  const expired = firstKept < 0 ? older : older.slice(0, firstKept);
  let refusal: ObjectStoreError | undefined;
  const remove = ({ key }: { readonly key: string }): Promise<void> =>
    archive.store.delete(key).catch((error: unknown) => {
      if (!(error instanceof ObjectStoreError) || error.code === "UNAVAILABLE") {
        throw error;
      }
      refusal ??= error;
    });
  if (expired.length > 0) {
    for (const snapshot of expired) {
      await remove(snapshot);
    }
    // A snapshot that has stayed is listed again, and so keeps the objects that it reaches.
    await inParallel(await findGarbage(archive, collection), remove, PARALLEL_TRANSFERS);
  }
  return refusal;
}

async function findGarbage(
  archive: Archive,
  { controller, steps, whenRoundEnds }: Collection,
): Promise<ListedObject[]> {
  // The order matters: whatever is read after the listing knows every listed object that is in use.
  const folders = await listFolders(archive);
  await readBarrier(controller);
  const partitions = livePartitions(controller.image);
  // That round's snapshot may name a topic that has been deleted since.
  await whenRoundEnds();
  const generation = await archive.generation();
  const names = await archive.snapshots();
  await readBarrier(controller);
  const live = byFolder(liveCopies(controller.image));
  const tiers = tiersOf(controller.image);
  // These states stop the rounds, and the snapshots may then not lead to the live tiers.
  const isForeign =
    tiers.some((tier) => tier.generation !== generation) ||
    (tiers.length > 0 && (names.at(-1)?.number ?? 0) > roundsOf(controller.image).claimed);
  if (generation === undefined || names.length === 0 || isForeign) {
    return [];
  }
  const kept = await steps.summarize(archive, names, controller.image);
  const places = partitions.map(({ partition, topicId }) => ({ generation, topicId, partition }));
  sparePending(folders, places, { ...kept, live });
  spareChains(folders, kept);
  const ends = [live, kept.first, kept.last].flatMap((copies) => [...copies.values()]);
  await spareReached(archive, folders, ends);
  const doubtful = [...kept.broken];
  for (const name of names) {
    if (doubtful.some((folder) => (folders.get(folder)?.suspects.size ?? 0) > 0)) {
      const copies = copiesIn(await archive.readSnapshot(name));
      await spareReached(
        archive,
        folders,
        doubtful.flatMap((it) => copies.get(it) ?? []),
      );
    }
  }
  for (const copy of ends) {
    const isDoomed =
      copy.manifest && folders.get(folderName(copy))?.suspects.has(copy.manifest.name);
    assertInvariant(!isDoomed, "a manifest that is in use is no garbage", copy);
  }
  return [...folders.values()].flatMap(({ suspects }) => [...suspects.values()]);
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
  { live, newest, oldest }: Readonly<Record<"live" | "oldest" | "newest", Copies>>,
): void {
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

/** Spares the objects that were written between the ends of a chain, which its copies may reach. */
function spareChains(
  folders: ReadonlyMap<string, Folder>,
  { broken, first, last }: KeptCopies,
): void {
  for (const [name, { commit: from }] of first) {
    const suspects = broken.has(name) ? undefined : folders.get(name)?.suspects;
    for (const object of suspects?.values() ?? []) {
      if (object.commit > from && object.commit <= (last.get(name)?.commit ?? from)) {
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
