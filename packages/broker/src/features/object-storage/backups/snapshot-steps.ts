// Summarizes the kept snapshots for the garbage collection. A partition's copies normally form one
// chain, in which each builds on the one before, so an object that has left it never returns. The
// first copy of a chain therefore decides about all older objects, and no later manifest is read.
//
// Numbers cannot prove a chain in two cases, so there the manifests are compared. An earlier release
// could give a mirror's copy the id of a deleted topic, whose numbers it may overtake between two
// snapshots. And a tier's rebuilt manifest may take up a chunk that a failed upload has left.

import type { MetadataImage } from "@millrace/controller";
import { mirroredTopics, type PartitionCopy } from "@millrace/controller";
import { inParallel } from "../../../partitions/in-parallel.js";
import type { Archive, PartitionFolder, SnapshotName } from "../archive/archive.js";
import type { Snapshot } from "../archive/formats.js";
import { PARALLEL_TRANSFERS } from "../uploads/uploader.js";
import { ManifestSteps } from "./manifest-steps.js";

export type PlacedCopy = PartitionCopy & PartitionFolder;
/** By the name of their folder. */
export type Copies = ReadonlyMap<string, PlacedCopy>;

export const folderName = ({ generation, partition, topicId }: PartitionFolder): string =>
  `${generation}/${topicId}/${partition}`;

export const byFolder = (copies: readonly PlacedCopy[]): Copies =>
  new Map(copies.map((copy) => [folderName(copy), copy]));

export const copiesIn = ({ partitions }: Snapshot): Copies =>
  byFolder(
    partitions.flatMap(({ copy, partition, topicId }) =>
      copy === null ? [] : [{ ...copy, topicId, partition }],
    ),
  );

/** How a snapshot differs from the one before it. It is mostly empty. */
interface Step {
  readonly previousKey: string;
  readonly added: readonly PlacedCopy[];
  /** The previous snapshot's copies of the folders that this one lacks. */
  readonly removed: readonly PlacedCopy[];
  /** The folders whose copy cannot have grown from the previous one. */
  readonly broken: readonly string[];
}

/** A store may hold two topics under one id, and the second one's commit numbers begin again. */
const continues = (before: PlacedCopy, after: PlacedCopy): boolean =>
  after.commit === before.commit
    ? after.manifest?.name === before.manifest?.name
    : after.commit > before.commit &&
      after.startOffset >= before.startOffset &&
      after.endOffset >= before.endOffset &&
      after.isOwn === before.isOwn;

/** The metadata forgets whether a deleted topic was a mirror's copy. */
const needsProof = (image: MetadataImage, before: PlacedCopy, after: PlacedCopy): boolean =>
  after.commit > before.commit &&
  ((before.tier ?? after.tier) !== undefined ||
    !image.topicsById.has(after.topicId) ||
    mirroredTopics(image).has(after.topicId));

/** Returns the function that compares the copies of two successive snapshots. */
function comparer(archive: Archive, image: MetadataImage) {
  const proofs = new Map<string, ManifestSteps>();
  const isChain = async (name: string, before: PlacedCopy, after: PlacedCopy): Promise<boolean> => {
    if (!needsProof(image, before, after)) {
      return continues(before, after);
    }
    const proof = proofs.getOrInsertComputed(name, () => new ManifestSteps(archive));
    return await proof.buildsOn(before, after);
  };
  return async (before: Copies, after: Copies): Promise<Omit<Step, "previousKey">> => {
    const broken: string[] = [];
    const check = async ([name, copy]: readonly [string, PlacedCopy]): Promise<void> => {
      const previous = before.get(name);
      if (previous !== undefined && !(await isChain(name, previous, copy))) {
        broken.push(name);
      }
    };
    await inParallel([...after], check, PARALLEL_TRANSFERS);
    return {
      added: [...after].flatMap(([name, copy]) => (before.has(name) ? [] : copy)),
      removed: [...before].flatMap(([name, copy]) => (after.has(name) ? [] : copy)),
      broken,
    };
  };
}

export interface KeptCopies {
  readonly oldest: Copies;
  readonly newest: Copies;
  /** Each folder's copy in the first snapshot that has one. */
  readonly first: Copies;
  /** Each folder's copy in the last snapshot that has one. */
  readonly last: Copies;
  /** The folders whose copies form no single chain. */
  readonly broken: ReadonlySet<string>;
}

/** Remembers the steps between snapshots, so that a collection reads only the new ones. */
export class SnapshotSteps {
  /** By the later snapshot's key. */
  #steps = new Map<string, Step>();

  /**
   * @param kept oldest first, and not empty
   * @param image no older than the last of `kept`
   * @throws MillraceError `CORRUPT_MESSAGE` for a damaged snapshot
   */
  async summarize(
    archive: Archive,
    kept: readonly SnapshotName[],
    image: MetadataImage,
  ): Promise<KeptCopies> {
    const compare = comparer(archive, image);
    let latest: { readonly key: string; readonly copies: Copies } | undefined;
    const read = async (name: SnapshotName): Promise<Copies> => {
      if (latest?.key !== name.key) {
        latest = { key: name.key, copies: copiesIn(await archive.readSnapshot(name)) };
      }
      return latest.copies;
    };
    const keys = new Set(kept.map(({ key }) => key));
    this.#steps = new Map([...this.#steps].filter(([key]) => keys.has(key)));
    let previous = kept[0] as SnapshotName;
    const oldest = await read(previous);
    const [first, last, broken] = [
      new Map(oldest),
      new Map<string, PlacedCopy>(),
      new Set<string>(),
    ];
    for (const name of kept.slice(1)) {
      let step = this.#steps.get(name.key);
      if (step?.previousKey !== previous.key) {
        step = {
          previousKey: previous.key,
          ...(await compare(await read(previous), await read(name))),
        };
        this.#steps.set(name.key, step);
      }
      const returned = step.added.map(folderName).filter((folder) => first.has(folder));
      for (const folder of [...step.broken, ...returned]) {
        broken.add(folder);
      }
      for (const copy of step.added) {
        first.set(folderName(copy), first.get(folderName(copy)) ?? copy);
      }
      for (const copy of step.removed) {
        last.set(folderName(copy), copy);
      }
      previous = name;
    }
    const newest = await read(previous);
    return { oldest, newest, first, last: new Map([...last, ...newest]), broken };
  }
}
