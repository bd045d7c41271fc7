// Writes the data directory of a new single-node cluster from a backup.

import { type MetadataImage, type TopicImage, topicConfig } from "@millrace/controller";
import {
  mirroredTopics,
  mirrorsOf,
  RESTORED_EPOCH_STEP,
  restoreMetadata,
  withTopics,
} from "@millrace/controller/internal";
import { MillraceError, readBatchHeader } from "@millrace/protocol";
import { joinPath, type ServerRuntime } from "@millrace/runtime";
import { LogManager, parseLogConfig } from "@millrace/storage";
import { inParallel } from "../../partitions/in-parallel.js";
import { topicDefaultKeys } from "../../topic-default-keys.js";
import {
  type Backup,
  incompleteOf,
  isInTier,
  readCopy,
  type Shortfall,
  sizeOf,
} from "../backups.js";
import { batchesOf } from "../blocks.js";
import type { SnapshotPartition } from "../formats.js";
import { PARALLEL_TRANSFERS } from "../uploader.js";
import { beforeCut } from "./before-cut.js";
import { GapFiller } from "./gap-filler.js";
import { olderManifest } from "./older-manifest.js";
import { flushed, type RestoredLog, repairState } from "./repair-state.js";
import { RestoredHistory } from "./restored-history.js";

/** A single broker with the old values of these keys would refuse writes. */
const REPLICATION_KEYS: readonly string[] = ["default.replication.factor", "min.insync.replicas"];

export interface RestoreOptions {
  readonly runtime: ServerRuntime;
  /** A new or empty directory. */
  readonly path: string;
  /** The new broker's id. Default 0. */
  readonly nodeId?: number | undefined;
  /** Restores only this topic, beside the internal ones. */
  readonly topic?: string | undefined;
  /**
   * A tiered partition skips its damaged chunks and pages, and an older backup's manifest replaces
   * a damaged one. Any other damage ends a partition. Default: damage fails the restore.
   */
  readonly allowsDamage?: boolean | undefined;
  /** Receives the bytes so far after each chunk. An exception ends the restore. */
  readonly onProgress?: ((doneBytes: number, totalBytes: number) => void) | undefined;
}

export interface RestoreReport {
  readonly clusterId: string;
  /** Records that were acknowledged after this time may be missing. */
  readonly timeMs: number;
  /** All partitions end at the backup's cut, as after a power cut. */
  readonly isOneMoment: boolean;
  readonly topics: readonly string[];
  readonly sizeBytes: number;
  readonly missing: readonly Shortfall[];
  readonly abortedTransactions: number;
  /** The groups' offsets that were beyond the end of a restored log. */
  readonly loweredOffsets: number;
  readonly droppedMirrors: readonly string[];
  /** The old broker configuration, which a data directory does not hold. */
  readonly settings: Readonly<Record<string, string>>;
}

/**
 * A failed restore leaves the directory empty.
 * @throws MillraceError `INVALID_ARGUMENT` (the directory is not empty), `CORRUPT_MESSAGE`
 */
export async function restoreBackup(
  backup: Backup,
  options: RestoreOptions,
): Promise<RestoreReport> {
  const { nodeId, path, runtime } = options;
  const { fileSystem } = runtime;
  const contents = async () =>
    (await fileSystem.readDirectory(path)).filter(({ name }) => name !== "lost+found");
  await fileSystem.createDirectory(path);
  if ((await contents()).length > 0) {
    const message = `cannot restore into ${path}, which is not empty: name a new directory`;
    throw new MillraceError("INVALID_ARGUMENT", message);
  }
  const logs = await LogManager.open({ runtime, path, nodeId });
  try {
    const report = await new Restore(backup, logs, options).run();
    await logs.close();
    return report;
  } catch (error) {
    // The first error is the one to report.
    await logs.close().catch(() => undefined);
    for (const { kind, name } of await contents()) {
      const entry = joinPath(path, name);
      await (kind === "directory"
        ? fileSystem.removeDirectory(entry)
        : fileSystem.removeFile(entry));
    }
    throw error;
  }
}

class Restore {
  readonly #backup: Backup;
  readonly #logs: LogManager;
  readonly #options: RestoreOptions;
  readonly #image: MetadataImage;
  readonly #entries: readonly SnapshotPartition[];
  readonly #totalBytes: number;
  readonly #damage: Shortfall[] = [];
  readonly #restored: RestoredLog[] = [];
  readonly #history = new RestoredHistory();
  #doneBytes = 0;
  #hasFailed = false;

  constructor(backup: Backup, logs: LogManager, options: RestoreOptions) {
    const { topic } = options;
    this.#backup = backup;
    this.#logs = logs;
    this.#options = options;
    this.#image =
      topic === undefined ? backup.image : withTopics(backup.image, (name) => name === topic);
    this.#entries = backup.snapshot.partitions.filter(({ topicId }) =>
      this.#image.topicsById.has(topicId),
    );
    this.#totalBytes = sizeOf(this.#entries);
  }

  async run(): Promise<RestoreReport> {
    const { runtime } = this.#options;
    const { name, snapshot } = this.#backup;
    const topics = [...this.#image.topicsById.values()];
    const entries = new Map(this.#entries.map((it) => [`${it.topicId}-${it.partition}`, it]));
    // A partition that was created during the round has no entry.
    const partitions = topics.flatMap((topic) =>
      topic.partitions.map(({ partition, topicId }) => {
        const empty = { topicId, partition, copy: null, problem: null, cutOffset: undefined };
        return { topic, entry: entries.get(`${topicId}-${partition}`) ?? empty };
      }),
    );
    const restoreLog = async ({ entry, topic }: (typeof partitions)[number]): Promise<void> => {
      try {
        await (this.#hasFailed ? undefined : this.#restoreLog(topic, entry));
      } catch (error) {
        this.#hasFailed = true;
        throw error;
      }
    };
    await inParallel(partitions, restoreLog, PARALLEL_TRANSFERS);
    const repairs = await repairState(this.#restored, runtime);
    // The metadata comes last: a broker refuses a directory that has logs without it.
    const original = { clusterId: name.cluster, image: this.#image };
    const histories = this.#history.entries(original, this.#logs.clusterId);
    await restoreMetadata(this.#logs, this.#image, runtime, histories);
    return {
      clusterId: this.#logs.clusterId,
      timeMs: name.timeMs,
      isOneMoment: this.#restored.every(({ isAtCut }) => isAtCut),
      topics: topics.filter(({ isInternal }) => !isInternal).map((topic) => topic.name),
      sizeBytes: this.#doneBytes,
      missing: [...incompleteOf(this.#backup, this.#entries), ...this.#damage],
      ...repairs,
      droppedMirrors: this.#droppedMirrors(),
      settings: Object.fromEntries(
        snapshot.settings
          .filter(({ key }) => !REPLICATION_KEYS.includes(key))
          .map(({ key, value }) => [key, value]),
      ),
    };
  }

  /** A restore of one topic concerns only that topic's mirror. */
  #droppedMirrors(): string[] {
    const { topic } = this.#options;
    const { image } = this.#backup;
    if (topic === undefined) {
      return [...mirrorsOf(image).keys()];
    }
    const entry = mirroredTopics(image).get(image.topicsByName.get(topic)?.topicId ?? "");
    return entry === undefined ? [] : [entry.mirror];
  }

  async #restoreLog(topic: TopicImage, entry: SnapshotPartition): Promise<void> {
    const { copy, partition, topicId } = entry;
    const id = { topic: topic.name, topicId, partition };
    const log = await this.#logs.createLog(id, this.#configOf(topic.name));
    const leaderEpoch = (topic.partitions[partition]?.leaderEpoch ?? 0) + RESTORED_EPOCH_STEP;
    const { allowsDamage = false, onProgress, runtime } = this.#options;
    const gaps = new GapFiller(log, leaderEpoch, runtime.compute);
    const older = allowsDamage ? await olderManifest(this.#backup, entry) : undefined;
    let isEmpty = true;
    const damage = await readCopy(this.#backup, older?.entry ?? entry, {
      consume: async (chunk, bytes) => {
        const batches = beforeCut(batchesOf(chunk, bytes), entry);
        const { baseOffset } = readBatchHeader(batches, 0);
        if (isEmpty && baseOffset > 0) {
          await log.truncateFullyAndStartAt(baseOffset);
        }
        isEmpty = false;
        await flushed(log, log.appendAsFollower(batches, { leaderEpoch }));
        gaps.noteOutcomes(chunk, bytes);
        this.#doneBytes += batches.length;
        onProgress?.(this.#doneBytes, this.#totalBytes);
      },
      skip: (lost) => allowsDamage && gaps.fill(lost),
    });
    if (older !== undefined) {
      damage.push({ topic: topic.name, partition, ...older.loss });
    }
    const [first] = damage;
    if (first !== undefined && !allowsDamage) {
      const remedy = isInTier(this.#backup, first)
        ? "Put the object back"
        : "Choose an older backup with --at";
      const message = `cannot restore ${topic.name}-${partition} at offset ${first.offset}: ${first.reason}. ${remedy}, or accept the loss with --allow-damage`;
      throw new MillraceError("CORRUPT_MESSAGE", message);
    }
    this.#damage.push(...damage);
    const startOffset = copy?.startOffset ?? 0;
    if (startOffset > log.logStartOffset) {
      await (isEmpty
        ? log.truncateFullyAndStartAt(startOffset)
        : log.deleteRecordsBefore(startOffset));
    }
    const { isInternal } = topic;
    const isAtCut = log.logEndOffset >= (entry.cutOffset ?? Number.POSITIVE_INFINITY);
    this.#restored.push({ log, leaderEpoch, isInternal, isAtCut, endOffset: log.logEndOffset });
    this.#history.note(log, log.logEndOffset);
  }

  #configOf(topic: string): ReturnType<typeof parseLogConfig> {
    const defaults = this.#backup.snapshot.settings.flatMap(({ key, value }) =>
      Object.hasOwn(topicDefaultKeys, key)
        ? [[topicDefaultKeys[key as keyof typeof topicDefaultKeys], value] as const]
        : [],
    );
    return parseLogConfig(Object.fromEntries([...defaults, ...topicConfig(this.#image, topic)]));
  }
}
