// Checks that the store still has a partition's copy. Later backups build on its objects, so one
// that is lost would otherwise spoil all of them.

import type { MetadataImage } from "@millrace/controller";
import { copyOf, mirroredTopics, type PartitionCopy, roundsOf } from "@millrace/controller";
import { type MillraceError, type Offset, reasonOf } from "@millrace/protocol";
import type { Log } from "@millrace/storage";
import type { Partition } from "../../../partitions/partition.js";
import { type Archive, isDamage, type PartitionFolder } from "../archive/archive.js";
import { chunksOf } from "../archive/chunk-list.js";
import { archived, damaged } from "../archive/formats.js";
import { findManifest } from "../archive/rebuild-manifest.js";
import { Upload, type UploadContext } from "./upload.js";

const CHECK_INTERVAL_MS = 3_600_000;

interface Loss {
  /** The first offset that the lost object may have covered. */
  readonly offset: Offset;
  readonly error: MillraceError;
  readonly isManifest?: boolean;
}

/** Reads the manifests, and looks for their chunks in a listing. It downloads no chunk. */
async function lossesOf(archive: Archive, copy: PartitionCopy & PartitionFolder): Promise<Loss[]> {
  const objects = await archive.objectsIn(copy);
  const losses: Loss[] = [];
  let offset = copy.startOffset;
  try {
    for await (const { endOffset, name, sizeBytes } of chunksOf(archive, copy)) {
      const [key, found] = [archive.keyOf(copy, name), objects.get(name)];
      if (endOffset > offset && found?.sizeBytes !== sizeBytes) {
        losses.push({ offset, error: damaged(key, found ? "is damaged" : "is missing") });
      } else if (endOffset > offset && found?.isArchived === true) {
        losses.push({ offset, error: archived(key) });
      }
      offset = Math.max(offset, endOffset);
    }
  } catch (error) {
    if (!isDamage(error)) {
      throw error;
    }
    losses.push({ offset, error: error as MillraceError, isManifest: true });
  }
  return losses;
}

/**
 * Commits a new manifest for the chunks of a damaged one. It serves a tier, which no disk can replace.
 * @throws MillraceError `CORRUPT_MESSAGE` if a chunk is lost, too
 */
async function replaceManifest(
  partition: Partition,
  copy: PartitionCopy & PartitionFolder,
  context: UploadContext,
): Promise<void> {
  const { archive } = context;
  const upload = new Upload(partition, context, copy);
  const { chunks, pages } = await findManifest(archive, copy);
  for (const page of [
    ...pages.filter(({ endOffset }) => endOffset > copy.startOffset),
    undefined,
  ]) {
    for (const chunk of page ? (await findManifest(archive, copy, page)).chunks : chunks) {
      await upload.list.adopt(chunk);
    }
  }
  await upload.commit();
}

/** Returns what the partition's copy lacks, after it has replaced a tier's damaged manifest. */
async function check(partition: Partition, context: UploadContext): Promise<Loss[]> {
  const { archive, broker, generation } = context;
  const id = { topicId: partition.topicId, partition: partition.partition };
  const current = () => {
    const copy = copyOf(broker.controller.image, id);
    return copy?.generation === generation && copy.manifest ? { ...copy, ...id } : undefined;
  };
  const copy = current();
  const losses = copy ? await lossesOf(archive, copy) : [];
  const last = losses.at(-1);
  if (!(copy && last?.isManifest && partition.wholeLog.isRemote(partition.logStartOffset))) {
    return losses;
  }
  const fields = { topic: partition.topic, ...id, problem: reasonOf(last.error) };
  broker.runtime.logger.error(
    fields,
    "a tier's manifest is damaged; rebuilding it from its chunks",
  );
  await replaceManifest(partition, copy, context);
  return await lossesOf(archive, current() ?? copy);
}

/**
 * An earlier release gave a topic that a mirror copied back the id of its deleted original. Both
 * begin at leader epoch 0, so the original's chunks could pass for the beginning of the new log.
 */
function mayHoldEarlierTopic(image: MetadataImage, partition: Partition): boolean {
  const entry = mirroredTopics(image).get(partition.topicId);
  const isCopiedBack = entry?.sourceTopicId === partition.topicId && entry.phase !== "copying";
  return isCopiedBack && copyOf(image, partition)?.isOwn !== true;
}

export class CopyChecks {
  /** The last check of each log that left its copy whole. */
  readonly #passed = new WeakMap<Log, { readonly atMs: number; readonly requested: number }>();

  /**
   * Runs an upload, and widens it to all that the disk has if the copy has lost some of that. A copy
   * is checked in this broker's first backup of it, in each requested backup, and hourly.
   * @throws MillraceError `CORRUPT_MESSAGE` after the upload, if lost records have left the disk
   */
  async upload(
    partition: Partition,
    context: UploadContext,
    upload: (context: UploadContext) => Promise<void>,
  ): Promise<void> {
    const { broker, scope } = context;
    const { log, topic, wholeLog } = partition;
    const { image } = broker.controller;
    const now = { atMs: broker.runtime.clock.monotonicMs(), requested: roundsOf(image).requested };
    const last = this.#passed.get(log);
    const isDue = last?.requested !== now.requested || now.atMs - last.atMs >= CHECK_INTERVAL_MS;
    if (scope === "backlog" || !isDue) {
      return await upload(context).catch((error: unknown) => {
        if (isDamage(error)) {
          this.#passed.delete(log);
        }
        throw error;
      });
    }
    this.#passed.delete(log);
    const losses = await check(partition, context);
    const curable = losses.find(({ offset }) => !wholeLog.isRemote(offset));
    if (curable !== undefined) {
      const fields = { topic, partition: partition.partition, problem: reasonOf(curable.error) };
      broker.runtime.logger.error(fields, "a backup is damaged; uploading the partition again");
    }
    const isSound = curable === undefined && !mayHoldEarlierTopic(image, partition);
    await upload(isSound ? context : { ...context, scope: "full" });
    const final = losses.find(({ offset }) => wholeLog.isRemote(offset));
    if (final !== undefined) {
      throw final.error;
    }
    this.#passed.set(log, now);
  }
}
