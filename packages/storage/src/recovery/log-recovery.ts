// Opens one log after a stop of any kind. The commit journal has been replayed before.
//
// The *recovery point* is an offset up to which the log's own files were synced, by the last checkpoint.
// Recovery must tell two kinds of bad bytes apart (segment-recovery.ts):
//
//   torn tail  The remains of a write that the stop interrupted. They lie beyond the recovery point,
//              at the end of the last segment. They are cut off.
//   damage     Bytes that were once synced, or a missing segment. Nothing is cut, because acknowledged
//              records may follow. The log is *quarantined*: it serves what is intact, and takes no writes.
//
// A log is *doubtful* if it is whole, but there is evidence that it has lost its end: a damaged last
// batch, or a stored high watermark beyond its end. It works, and the controller prefers other replicas.
//
// The steps are these, and a crash between any two only makes the next start repeat them:
//   1. Finish or undo an interrupted compaction, and remove the leftovers of deletions.
//   2. Load the leader epochs, or rebuild them from the batches.
//   3. Open the sealed segments, and verify the last one from the recovery point on.
//   4. Record any damage, before a new checkpoint can make it look like a torn tail.
//   5. Rebuild the producers' state from its newest snapshot and the batches after it.
//
// Afterwards the segments have no gap and the offsets are in order. `SegmentList` and `LogOffsets`
// assert that for every later change.

import { finishSwaps } from "../compaction/compaction-swap.js";
import { isFileError, removeIfPresent } from "../files/files.js";
import { readQuarantine, removeQuarantine, storeQuarantine } from "../files/quarantine-marker.js";
import {
  DELETED_SUFFIX,
  EPOCH_CHECKPOINT_FILE,
  FLUSH_OS_FILE,
  LOG_SUFFIX,
  parseSegmentFileName,
  partitionDirectoryName,
  QUARANTINE_FILE,
  RECORD_TIMES_SUFFIX,
  segmentFileName,
  TEMPORARY_SUFFIX,
} from "../files/segment-name.js";
import type { LogConfig } from "../log-config.js";
import type { LogId, RecoveryReport } from "../log-types.js";
import { INDEX_STATE_SUFFIX } from "../segment/index-state.js";
import { LeaderEpochs } from "../segment/leader-epochs.js";
import { Segment } from "../segment/segment.js";
import { EpochCheckpoint, loadEpochs } from "../state/epoch-checkpoint.js";
import { LogOffsets } from "../state/log-offsets.js";
import { type LogServices, type LogState, segmentLocation } from "../state/log-state.js";
import { replayProducers } from "../state/producer-replay.js";
import { removeSnapshotsBeyond } from "../state/producer-snapshots.js";
import type { ProducerState } from "../state/producer-state.js";
import { SegmentList } from "../state/segment-list.js";
import { LogTail, type TailCache } from "../state/tail-cache.js";
import { Truncations } from "../state/truncations.js";
import type { StorageConfig, StorageRuntime } from "../storage-config.js";
import { mapDamaged, rebuildEpochs } from "./epoch-rebuild.js";
import { Doubt, storeFinding } from "./findings.js";
import { type ActiveRecovery, recoverActive, recoverSealed } from "./segment-recovery.js";

/**
 * Marks a log whose files may be put back from a backup. Nothing is appended meanwhile: what it
 * holds then is theirs.
 */
const FILES_ARE_MISSING = "is missing, the log ended at offset";

export interface LogEnvironment {
  readonly runtime: StorageRuntime;
  readonly storage: StorageConfig;
  readonly services: LogServices;
  readonly tailCache: TailCache;
  readonly createProducerState: () => ProducerState;
}

export interface RecoverLogOptions {
  readonly environment: LogEnvironment;
  readonly id: LogId;
  readonly directory: string;
  readonly config: LogConfig;
  /** From the checkpoint; 0 when it has none. */
  readonly recoveryPoint: number;
  /** There is no checkpoint: the log may have been synced up to anywhere. */
  readonly isRecoveryPointLost?: boolean;
  /** From the checkpoint; undefined when that is lost, so that nothing can be concluded from it. */
  readonly logStartOffset: number | undefined;
  /** From the cleaner's checkpoint; 0 when it has none. */
  readonly cleanedTo: number;
  /** From the checkpoint; 0 when it has none. */
  readonly committedOffset: number;
  /** The checkpoints know the log, and its files are gone. */
  readonly isMissing?: boolean;
  /** Why the log is quarantined, if a segment is unreadable. Reads then fill in the blocks. */
  readonly unreadable?: string;
  /** Reads the quarantine's marker, and may end the quarantine. Default: only reads it. */
  readonly readMarker?: () => Promise<string | undefined>;
  /** The directory was left in order: its names are on the disk. */
  readonly areNamesDurable: boolean;
}

export interface RecoveredLog {
  readonly parts: LogState;
  readonly report: RecoveryReport;
}

interface RecoveredSegments {
  readonly segments: Segment[];
  readonly active: Omit<ActiveRecovery, "segment">;
  readonly damage: string | undefined;
}

const compactionAtStart = (cleanedTo: number): LogState["compaction"] => ({
  cleanedTo,
  swapCount: 0,
  nextHorizonMs: undefined,
  problem: undefined,
});

export async function recoverLog(options: RecoverLogOptions): Promise<RecoveredLog> {
  const { environment, id, directory } = options;
  const { fileSystem, compute } = environment.runtime;
  const location = { fileSystem, compute, directory };
  const names = await finishSwaps(location);
  const { marked, storedEpochs, storedFlush } = await readNotes(options, names);
  const doubt = await Doubt.load(options, names);
  const bases = await findSegments(options, names, storedEpochs);
  // Before anything is judged by them.
  const lost = storedEpochs === undefined ? await rebuildEpochs({ ...location, bases }) : undefined;
  const epochs = storedEpochs ?? lost?.epochs;
  const isAlone = names.every((name) => parseSegmentFileName(name) === undefined);
  const known = { ...options, bases, doubt, epochs, isAlone, marked, names, storedFlush };
  const found = await recoverSegments(known);
  await checkCommitted(known, found);
  const { active, segments } = found;
  if (!options.areNamesDurable) {
    // A process that was killed may have left a segment's file whose name no power cut would spare.
    await fileSystem.syncDirectory(directory);
  }
  const end = segments.at(-1)?.endOffset ?? 0;
  // Segments that are missing at the front are still part of the log: who reads there is told.
  const start =
    options.logStartOffset ?? Math.max(knownStart(options, storedEpochs), bases[0] ?? 0);
  // The epochs begin at the log start; when all records were deleted, none is left. Records before
  // that are back because the log start is lost, or an earlier start has stored what it made of
  // that, or a truncation to below it was interrupted: they have theirs.
  const firstKnown = storedEpochs?.entries[0]?.startOffset ?? Number.POSITIVE_INFINITY;
  const areForgotten = storedEpochs !== undefined && start < Math.min(firstKnown, end);
  const rebuilt = areForgotten ? await rebuildEpochs({ ...location, bases }) : lost;
  const foundLate = rebuilt && (await mapDamaged(segments, rebuilt, compute));
  const foundDamage = found.damage ?? foundLate;
  const areBack =
    foundDamage === undefined &&
    marked?.includes(FILES_ARE_MISSING) === true &&
    segments.some(({ sizeBytes }) => sizeBytes > 0);
  if (areBack) {
    await removeQuarantine(fileSystem, directory);
  }
  const damage = await durableDamage(
    { ...options, marked: areBack ? undefined : marked },
    foundDamage,
  );
  // A corrupt log ends where it was last known to end, so that consumers notice the missing
  // records.
  const knownEnd = Math.max(end, options.recoveryPoint);
  const logEnd = damage === undefined ? end : knownEnd;
  const parts: LogState = {
    id,
    directory,
    directoryName: partitionDirectoryName(id.topic, id.partition),
    runtime: environment.runtime,
    storage: environment.storage,
    services: environment.services,
    config: options.config,
    offsets: new LogOffsets(Math.min(start, logEnd), logEnd),
    segments: new SegmentList(segments, environment.services.touchIndexes),
    epochs: new EpochCheckpoint({
      fileSystem,
      directory,
      epochs: rebuilt?.epochs ?? epochs ?? new LeaderEpochs(),
      isStored: rebuilt === undefined,
    }),
    producers: environment.createProducerState(),
    storedFlush,
    committedOffset: Math.min(options.committedOffset, logEnd),
    mayUseReserveTo: 0,
    bytesSinceSnapshot: 0,
    tail: new LogTail(environment.tailCache),
    truncations: new Truncations(),
    isOffline: false,
    damage,
    doubt: doubt.evidence,
    compaction: compactionAtStart(options.cleanedTo > logEnd ? 0 : options.cleanedTo),
  };
  if (damage === undefined) {
    fitEpochs(parts, options.logStartOffset === undefined ? undefined : start, end);
  }
  const snapshots = await removeSnapshotsBeyond(location, logEnd, names);
  await storeFoundEpochs(parts);
  const skipped = await replayProducers(parts, logEnd, snapshots);
  parts.damage ??= await durableDamage({ ...options, marked: undefined }, skipped?.message);
  const { verifiedBytes, cutBytes, cutReason } = active;
  const report = { ...id, verifiedBytes, cutBytes, cutReason, damage: parts.damage };
  return { parts, report };
}

/**
 * Most logs lack one or both: not to ask for them is a good part of a start with thousands of logs.
 */
async function readNotes(
  { directory, environment, readMarker, unreadable }: RecoverLogOptions,
  names: readonly string[],
): Promise<Notes & { readonly storedEpochs: LeaderEpochs | undefined }> {
  const { fileSystem } = environment.runtime;
  const has = (name: string): boolean => names.includes(name);
  return {
    storedEpochs: has(EPOCH_CHECKPOINT_FILE) ? await loadEpochs(fileSystem, directory) : undefined,
    marked: has(QUARANTINE_FILE)
      ? await (readMarker?.() ?? readQuarantine(fileSystem, directory))
      : unreadable,
    storedFlush: has(FLUSH_OS_FILE) ? "os" : "sync",
  };
}

/**
 * Those of what the log holds, as Kafka's log does when it opens: a crash may have come between its
 * bounds and them. An empty log has none, or it would refuse older ones from its next leader.
 * `start`: undefined when the epochs themselves say it.
 */
function fitEpochs(log: LogState, start: number | undefined, end: number): void {
  if (start !== undefined) {
    log.epochs.truncateFromStart(start);
  }
  log.epochs.truncateFromEnd(end);
}

/**
 * They say where the log begins should that be lost, so they do not wait for the next append;
 * unless the disk is full.
 */
async function storeFoundEpochs(parts: LogState): Promise<void> {
  try {
    await parts.epochs.store();
  } catch (error) {
    if (!isFileError(error, "STORAGE_FULL") && !isFileError(error, "TOO_MANY_OPEN_FILES")) {
      throw error;
    }
    parts.runtime.logger.warn({ directory: parts.directory, error }, "leader epochs not stored");
  }
}

/**
 * Why the log is quarantined, by what this start `found` or an earlier word. Corruption is recorded
 * before this start stores new recovery points. Only those tell how much was once on disk, and
 * without that file the next start might truncate the corruption as a torn tail.
 */
async function durableDamage(
  options: RecoverLogOptions & Marked,
  found: string | undefined,
): Promise<string | undefined> {
  const { directory, environment, marked } = options;
  const { fileSystem } = environment.runtime;
  if (found !== undefined && marked === undefined) {
    await storeFinding(options, () => storeQuarantine(fileSystem, directory, found));
  }
  return options.unreadable ?? found ?? marked;
}

/**
 * The first epoch's entry moves with the log start: where the checkpoint is lost, it shows what was
 * deleted.
 */
function knownStart(
  { logStartOffset }: RecoverLogOptions,
  epochs: LeaderEpochs | undefined,
): number {
  return logStartOffset ?? epochs?.entries[0]?.startOffset ?? 0;
}

/**
 * Base offsets in order. Leftovers of interrupted steps and segments wholly before the log start
 * are removed.
 */
async function findSegments(
  options: RecoverLogOptions,
  names: readonly string[],
  epochs: LeaderEpochs | undefined,
): Promise<number[]> {
  const { fileSystem } = options.environment.runtime;
  const bases: number[] = [];
  for (const name of names) {
    if (name.endsWith(DELETED_SUFFIX) || name.endsWith(TEMPORARY_SUFFIX)) {
      await removeIfPresent(fileSystem, `${options.directory}/${name}`);
      continue;
    }
    const parsed = parseSegmentFileName(name);
    if (parsed?.suffix === LOG_SUFFIX) {
      bases.push(parsed.baseOffset);
    } else if (
      parsed?.suffix === RECORD_TIMES_SUFFIX &&
      !names.includes(segmentFileName(parsed.baseOffset, LOG_SUFFIX))
    ) {
      // A release that does not know this hint has deleted its segment.
      await removeIfPresent(fileSystem, `${options.directory}/${name}`);
    }
  }
  bases.sort((left, right) => left - right);
  const start = knownStart(options, epochs);
  const isBeforeStart = (index: number): boolean => (bases[index + 1] ?? Infinity) <= start;
  for (const [index, base] of bases.entries()) {
    if (isBeforeStart(index)) {
      const summary = {
        logBytes: 0,
        endOffset: base,
        maxTimestamp: -1,
        maxTimestampOffset: -1,
        firstTimestamp: -1,
      };
      const location = segmentLocation(logLocation(options), base);
      const segment = new Segment({ ...location, summary });
      await segment.retire();
      await segment.remove();
    }
  }
  return bases.filter((_, index) => !isBeforeStart(index));
}

/** The corruption that an earlier start or a read has recorded. */
interface Marked {
  readonly marked: string | undefined;
}

interface Notes extends Marked {
  readonly storedFlush: LogConfig["flush"];
}

interface SegmentsOptions extends RecoverLogOptions, Notes {
  readonly doubt: Doubt;
  /** No segment has left anything. */
  readonly isAlone: boolean;
  readonly names: readonly string[];
  readonly bases: readonly number[];
  readonly epochs: LeaderEpochs | undefined;
}

async function recoverSegments(options: SegmentsOptions): Promise<RecoveredSegments> {
  const { bases, epochs } = options;
  const location = (base: number) => segmentLocation(logLocation(options), base);
  const { indexIntervalBytes } = options.config;
  const segments: Segment[] = [];
  let damage = missingStart(options, bases);
  for (const [index, base] of bases.slice(0, -1).entries()) {
    const endOffset = bases[index + 1] ?? 0;
    const sealed = await recoverSealed(location(base), { endOffset, epochs, indexIntervalBytes });
    segments.push(sealed.segment);
    damage ??= sealed.damage;
  }
  const last = bases.at(-1);
  if (last === undefined) {
    await durableDamage(options, damage);
    // Its name records where the log ended, should the checkpoints be lost.
    const base = Math.max(
      options.logStartOffset ?? 0,
      damage === undefined ? 0 : options.recoveryPoint,
    );
    segments.push(await createFirst(options, base, options));
    return { segments, active: untouched, damage };
  }
  // Every segment but the last was synced before its successor was created.
  const recoveryPoint = Math.max(options.recoveryPoint, last);
  const active = await recoverActive(location(last), {
    recoveryPoint,
    mayHaveHoles: options.storedFlush === "os" && options.isRecoveryPointLost !== true,
    epochs,
    indexIntervalBytes,
    isQuarantined: options.marked !== undefined,
    isUnreadable: options.unreadable !== undefined,
    isSizeDurable: options.areNamesDurable,
    hasIndexState: options.names.includes(segmentFileName(last, INDEX_STATE_SUFFIX)),
    onDoubt: (evidence) => options.doubt.found(evidence),
  });
  damage ??= active.damage;
  const isBehindStart = active.segment.endOffset < (options.logStartOffset ?? 0);
  if (damage === undefined && isBehindStart) {
    // With flush=os a power cut may take records back that were deleted before: nothing of the log
    // is left. Its files would look corrupt if the log start were lost.
    for (const segment of [...segments, active.segment]) {
      await segment.retire();
      await segment.remove();
    }
    return { segments: [await createFirst(options, options.logStartOffset ?? 0)], active, damage };
  }
  segments.push(active.segment);
  return { segments, active, damage };
}

/** With `flush=sync`, only synced records count as committed. */
async function checkCommitted(
  { committedOffset, directory, doubt, storedFlush }: SegmentsOptions,
  { damage, segments }: RecoveredSegments,
): Promise<void> {
  const end = segments.at(-1)?.endOffset ?? 0;
  if (damage === undefined && storedFlush === "sync" && committedOffset > end) {
    await doubt.found(`${directory} ends at offset ${end}, and ${committedOffset} was committed`);
  }
}

const untouched = { verifiedBytes: 0, cutBytes: 0, cutReason: undefined, damage: undefined };

/**
 * Segments are removed only after the new log start was stored: one that lies beyond it means that
 * some are lost.
 */
function missingStart(options: RecoverLogOptions, bases: readonly number[]): string | undefined {
  const [first] = bases;
  const { logStartOffset, recoveryPoint, directory, isMissing } = options;
  if (isMissing === true) {
    return `${directory} ${FILES_ARE_MISSING} ${recoveryPoint}`;
  }
  if (logStartOffset !== undefined && first !== undefined && first > logStartOffset) {
    return `${directory}: the segments from ${logStartOffset} to ${first} are missing`;
  }
  const isGone = first === undefined && recoveryPoint > (logStartOffset ?? 0);
  return isGone ? `${directory}: all segments up to ${recoveryPoint} are missing` : undefined;
}

async function createFirst(
  options: RecoverLogOptions,
  base: number,
  { isAlone = false } = {},
): Promise<Segment> {
  const segment = await Segment.create(segmentLocation(logLocation(options), base), { isAlone });
  await options.environment.runtime.fileSystem.syncDirectory(options.directory);
  return segment;
}

function logLocation(options: RecoverLogOptions): Pick<LogState, "runtime" | "directory"> {
  return { runtime: options.environment.runtime, directory: options.directory };
}
