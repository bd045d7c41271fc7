// Checks that the store still has a partition's copy. Later backups build on its objects, so one
// that is lost would otherwise spoil all of them.

import { copyOf, type PartitionCopy, roundsOf } from "@millrace/controller/internal";
import { type MillraceError, type Offset, reasonOf } from "@millrace/protocol";
import type { Log } from "@millrace/storage";
import type { Partition } from "../partitions/partition.js";
import { type Archive, isDamage, type Place } from "./archive.js";
import { chunksOf } from "./chunk-list.js";
import { damaged } from "./formats.js";
import type { UploadContext } from "./upload.js";

const CHECK_INTERVAL_MS = 3_600_000;

interface Loss {
  /** The first offset that the lost object may have covered. */
  readonly offset: Offset;
  readonly error: MillraceError;
}

/** Reads the manifests, and looks for their chunks in a listing. It downloads no chunk. */
async function lossesOf(archive: Archive, copy: PartitionCopy & Place): Promise<Loss[]> {
  const sizes = await archive.sizesIn(copy);
  const losses: Loss[] = [];
  let offset = copy.startOffset;
  try {
    for await (const { endOffset, name, sizeBytes } of chunksOf(archive, copy)) {
      if (endOffset > offset && sizes.get(name) !== sizeBytes) {
        const problem = sizes.has(name) ? "is damaged" : "is missing";
        losses.push({ offset, error: damaged(archive.keyOf(copy, name), problem) });
      }
      offset = Math.max(offset, endOffset);
    }
  } catch (error) {
    if (!isDamage(error)) {
      throw error;
    }
    losses.push({ offset, error: error as MillraceError });
  }
  return losses;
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
    const { archive, broker, generation, scope } = context;
    const { log, topic, topicId, wholeLog } = partition;
    const { image } = broker.controller;
    const now = { atMs: broker.runtime.clock.monotonicMs(), requested: roundsOf(image).requested };
    const last = this.#passed.get(log);
    const isDue = last?.requested !== now.requested || now.atMs - last.atMs >= CHECK_INTERVAL_MS;
    if (scope === "backlog" || !isDue) {
      return await upload(context);
    }
    const id = { topicId, partition: partition.partition };
    const copy = copyOf(image, id);
    const hasObjects = copy?.generation === generation && copy.manifest !== null;
    const losses = hasObjects ? await lossesOf(archive, { ...copy, ...id }) : [];
    const curable = losses.find(({ offset }) => !wholeLog.isRemote(offset));
    if (curable !== undefined) {
      const fields = { topic, partition: id.partition, problem: reasonOf(curable.error) };
      broker.runtime.logger.error(fields, "a backup is damaged; uploading the partition again");
    }
    await upload(curable === undefined ? context : { ...context, scope: "full" });
    const final = losses.find(({ offset }) => wholeLog.isRemote(offset));
    if (final !== undefined) {
      this.#passed.delete(log);
      throw final.error;
    }
    this.#passed.set(log, now);
  }
}
