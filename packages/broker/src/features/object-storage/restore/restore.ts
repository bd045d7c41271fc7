// Writes the data directory of a new single-node cluster from a backup.

import {
  METADATA_TOPIC,
  type MetadataImage,
  mirroredTopics,
  mirrorsOf,
  REPLICATION_KEYS,
  RESTORED_EPOCH_STEP,
  restoreMetadata,
  type TopicImage,
  topicConfig,
  withTopics,
} from "@millrace/controller";
import {
  batchHeaders,
  MillraceError,
  type Offset,
  readBatchHeader,
  reasonOf,
} from "@millrace/protocol";
import type { ServerRuntime } from "@millrace/runtime";
import { entriesInForce, type Log, LogManager, parseLogConfig } from "@millrace/storage";
import { inParallel } from "../../../partitions/in-parallel.js";
import type { RestoredLog } from "../../feature-state.js";
import { isDamage } from "../archive/archive.js";
import { batchesOf } from "../archive/blocks.js";
import type { SnapshotPartition } from "../archive/formats.js";
import {
  type Backup,
  incompleteOf,
  isInTier,
  readCopy,
  type Shortfall,
  sizeOf,
  topicDefaultsIn,
} from "../backups/backups.js";
import { PARALLEL_TRANSFERS } from "../uploads/uploader.js";
import { beforeCut } from "./before-cut.js";
import { GapFiller } from "./gap-filler.js";
import { olderManifest } from "./older-manifest.js";
import { flushed, repairState } from "./repair-state.js";
import { RestoreDirectory } from "./restore-directory.js";
import { RestoredHistory } from "./restored-history.js";

export interface RestoreOptions {
  readonly runtime: ServerRuntime;
  /** A new or empty directory, or that of an unfinished restore. */
  readonly path: string;
  /** The time by which the backup was chosen. A repetition with the same one keeps its backup. */
  readonly atMs?: number | undefined;
  /** The new broker's id. Default 0. */
  readonly nodeId?: number | undefined;
  /** Restores only this topic, beside the internal ones. */
  readonly topic?: string | undefined;
  /**
   * A tiered partition skips its damaged chunks and pages, and an older backup's manifest replaces
   * one that cannot be rebuilt. Any other damage ends a partition. Default: a loss fails the restore.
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
  /** The restore continued an earlier attempt. */
  readonly isResumed: boolean;
  readonly missing: readonly Shortfall[];
  /** The damage of the manifests that were rebuilt from their chunks, without a loss. */
  readonly rebuiltManifests: readonly string[];
  readonly abortedTransactions: number;
  /** The groups' offsets that were beyond the end of a restored log. */
  readonly loweredOffsets: number;
  readonly droppedMirrors: readonly string[];
  /** The old broker configuration, which a data directory does not hold. */
  readonly settings: Readonly<Record<string, string>>;
}

/**
 * A failed restore keeps what it has downloaded, and the same call continues it.
 * @throws MillraceError `INVALID_ARGUMENT` (the directory is not empty), `CORRUPT_MESSAGE`
 */
export async function restoreBackup(
  found: Backup,
  options: RestoreOptions,
): Promise<RestoreReport> {
  const { nodeId, path, runtime } = options;
  const directory = new RestoreDirectory(runtime.fileSystem, path);
  const { backup, isResumed } = await directory.begin(found, options);
  const logs = await LogManager.open({ runtime, path, nodeId });
  try {
    const report = await new Restore(backup, { directory, logs }, options).run();
    await logs.close();
    await directory.finish();
    return { ...report, isResumed };
  } catch (error) {
    // The first error is the one to report.
    if (isDamage(error)) {
      await directory.releaseBackup().catch(() => undefined);
    }
    await logs.close().catch(() => undefined);
    throw error;
  }
}

/** Returns the batches from an offset on. An earlier attempt may have ended within a chunk. */
function batchesFrom(batches: Uint8Array, offset: Offset): Uint8Array {
  for (const { header, position } of batchHeaders(batches)) {
    if (header.lastOffset >= offset) {
      return batches.subarray(position);
    }
  }
  return batches.subarray(batches.length);
}

interface Target {
  readonly directory: RestoreDirectory;
  readonly logs: LogManager;
}

class Restore {
  readonly #backup: Backup;
  readonly #logs: LogManager;
  readonly #directory: RestoreDirectory;
  readonly #rebuilt: string[] = [];
  readonly #options: RestoreOptions;
  readonly #image: MetadataImage;
  readonly #entries: readonly SnapshotPartition[];
  readonly #totalBytes: number;
  readonly #damage: Shortfall[] = [];
  readonly #restored: RestoredLog[] = [];
  readonly #history = new RestoredHistory();
  #doneBytes = 0;
  #hasFailed = false;

  constructor(backup: Backup, { directory, logs }: Target, options: RestoreOptions) {
    const { topic } = options;
    this.#backup = backup;
    this.#logs = logs;
    this.#directory = directory;
    this.#options = options;
    this.#image =
      topic === undefined ? backup.image : withTopics(backup.image, (name) => name === topic);
    this.#entries = backup.snapshot.partitions.filter(({ topicId }) =>
      this.#image.topicsById.has(topicId),
    );
    this.#totalBytes = sizeOf(this.#entries);
  }

  async run(): Promise<Omit<RestoreReport, "isResumed">> {
    const metadata = this.#logs.getLog(METADATA_TOPIC, 0);
    if (metadata) {
      await this.#logs.deleteLog(metadata);
    }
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
        if (!this.#hasFailed) {
          await this.#restoreLog(topic, entry);
        }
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
      rebuiltManifests: this.#rebuilt,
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
    const restored = image.topicsByName.get(topic);
    const entry = restored && mirroredTopics(image).get(restored.topicId);
    return entry === undefined ? [] : [entry.mirror];
  }

  async #restoreLog(topic: TopicImage, entry: SnapshotPartition): Promise<void> {
    const { copy, partition } = entry;
    const log = await this.#openLog(topic, entry);
    const leaderEpoch = (topic.partitions[partition]?.leaderEpoch ?? 0) + RESTORED_EPOCH_STEP;
    const { allowsDamage = false, onProgress, runtime } = this.#options;
    const gaps = new GapFiller(log, leaderEpoch, runtime.compute);
    const older = allowsDamage ? await olderManifest(this.#backup, entry) : undefined;
    const source = older?.entry ?? entry;
    let isEmpty = log.logEndOffset === log.logStartOffset;
    this.#doneBytes += log.sizeBytes;
    const rest = source.copy && {
      ...source.copy,
      startOffset: Math.max(source.copy.startOffset, isEmpty ? 0 : log.logEndOffset),
    };
    const damage = await readCopy(
      this.#backup,
      { ...source, copy: rest },
      {
        consume: async (chunk, bytes) => {
          const whole = beforeCut(batchesOf(chunk, bytes), entry);
          const batches = isEmpty ? whole : batchesFrom(whole, log.logEndOffset);
          if (batches.length === 0) {
            return;
          }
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
        skip: async (lost) => {
          if (allowsDamage) {
            await this.#directory.markDamaged(log);
          }
          return allowsDamage && (await gaps.fill(lost));
        },
        onRebuilt: (cause) => void this.#rebuilt.push(reasonOf(cause)),
      },
    );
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
    if (first) {
      await this.#directory.markDamaged(log);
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

  /** Returns a new log, or what an earlier attempt has of the backup's records and nothing else. */
  async #openLog(topic: TopicImage, entry: SnapshotPartition): Promise<Log> {
    const { copy, cutOffset = Number.POSITIVE_INFINITY, partition, topicId } = entry;
    const config = this.#configOf(topic.name);
    const endOffset = Math.min(copy?.endOffset ?? 0, cutOffset);
    const log = this.#logs.getLog(topic.name, partition);
    if (
      log?.state === "online" &&
      log.logStartOffset < endOffset &&
      !this.#directory.isDamaged(log)
    ) {
      log.updateConfig(config);
      // The records of the repair lie behind the backup's.
      if (log.logEndOffset > endOffset) {
        await log.truncateTo(endOffset);
      }
      // Only the chunk that began a transaction tells its outcome, if its marker is lost.
      const isUndecided = log.logEndOffset < endOffset && log.producers.transactions.open.size > 0;
      if (!(isUndecided && this.#options.allowsDamage)) {
        return log;
      }
    }
    if (log) {
      await this.#logs.deleteLog(log);
    }
    return await this.#logs.createLog({ topic: topic.name, topicId, partition }, config);
  }

  #configOf(topic: string): ReturnType<typeof parseLogConfig> {
    const own = Object.fromEntries(topicConfig(this.#image, topic));
    return parseLogConfig(entriesInForce(topicDefaultsIn(this.#backup, topic), own));
  }
}
