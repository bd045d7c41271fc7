// `millrace log repair`: makes a damaged log whole again without what cannot be read. Damaged bytes
// are copied aside, and a batch without records takes the place of the offsets that were in them,
// so that all others stay what they are. The broker must be stopped. Each segment is replaced by
// one rename: a crash leaves the old one or the new one.

import { MillraceError, placeholderBatches } from "@millrace/protocol";
import { FileError, type FileHandle } from "@millrace/runtime";
import { finishSwaps } from "../compaction/compaction-swap.js";
import { assertKnownFormat } from "../directory/data-directory.js";
import { hasFiles } from "../directory/found-log.js";
import { markCleanShutdown, takeCleanShutdownMarker } from "../files/clean-shutdown-marker.js";
import {
  CHUNK_BYTES,
  isFileError,
  readFully,
  removeIfPresent,
  writeFully,
} from "../files/files.js";
import { removeQuarantine } from "../files/quarantine-marker.js";
import {
  LOG_SUFFIX,
  OFFSET_INDEX_SUFFIX,
  segmentFileName,
  TEMPORARY_SUFFIX,
  TIME_INDEX_SUFFIX,
} from "../files/segment-name.js";
import { loadStoredOffsets } from "../files/stored-offsets.js";
import { salvaging } from "../files/unreadable.js";
import { journaledPlaces } from "../journal/journal-reader.js";
import { removeDerived } from "../recovery/derived-state.js";
import { INDEX_STATE_SUFFIX } from "../segment/index-state.js";
import type { DamagedRange } from "../segment/survey.js";
import type { StorageRuntime } from "../storage-config.js";
import { openDirectoryAtRest, openLogAtRest } from "./log-at-rest.js";
import { planRepair, type SegmentPlan } from "./repair-plan.js";

export interface RepairOptions {
  readonly runtime: Pick<StorageRuntime, "fileSystem" | "compute" | "clock" | "logger">;
  /** The data directory. */
  readonly path: string;
  readonly topic: string;
  readonly partition: number;
  /**
   * False: nothing is written, and a broker may run. True: the directory is locked while it is
   * done.
   */
  readonly apply: boolean;
}

export interface RepairedRange {
  /** The segment's file name. */
  readonly segment: string;
  readonly position: number;
  readonly sizeBytes: number;
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly problem: string;
  /**
   * The file that holds the damaged bytes now; undefined when there are none, and before `apply`.
   */
  readonly savedAs: string | undefined;
}

export interface RepairReport {
  readonly topic: string;
  readonly partition: number;
  readonly applied: boolean;
  /** Empty: no byte is damaged. */
  readonly ranges: readonly RepairedRange[];
  readonly lostOffsets: number;
  readonly savedBytes: number;
  /**
   * Why the partition is quarantined (with `apply`: was), whatever is damaged now; undefined when
   * it is not.
   */
  readonly quarantine: string | undefined;
}

/**
 * @throws MillraceError `KAFKA_STORAGE_ERROR` when only a start can tell what the log holds, after
 *   a kill; `UNSUPPORTED_VERSION` when this release cannot read the directory
 * @throws FileError `LOCKED` when a broker uses the directory (with `apply`), `NOT_FOUND` when
 *   there is no such partition, and what reading and writing may throw; a repair that was
 *   interrupted can be repeated.
 */
export async function repairLog(given: RepairOptions): Promise<RepairReport> {
  const options = { ...given, runtime: salvaging(given.runtime) };
  const { apply, path, runtime } = options;
  await assertKnownFormat(runtime.fileSystem, path);
  // An unknown partition is told before a lock is left in a directory that is none of ours.
  await assertKnown(options);
  if (!apply) {
    return await repair(options);
  }
  const lock = await runtime.fileSystem.lockDirectory(path);
  try {
    const wasClean = await takeCleanShutdownMarker(runtime.fileSystem, path);
    const report = await repair(options);
    if (wasClean) {
      await restoreCleanShutdownMarker(options);
    }
    return report;
  } finally {
    await lock.release();
  }
}

/** A full disk does not fail a finished repair, because a start needs no mark. */
async function restoreCleanShutdownMarker({ path, runtime }: RepairOptions): Promise<void> {
  try {
    await markCleanShutdown(runtime.fileSystem, path);
  } catch (error) {
    if (!isFileError(error, "STORAGE_FULL")) {
      throw error;
    }
    runtime.logger.warn({ path, error }, "the next start will take longer");
  }
}

/**
 * A later start would write what the commit journal holds into a file that is no longer what it
 * was.
 */
async function assertNotJournaled(
  { path, runtime }: RepairOptions,
  directory: string,
  plans: readonly SegmentPlan[],
): Promise<void> {
  const places = plans.length === 0 ? undefined : await journaledPlaces(runtime, path);
  const isJournaled = ({ baseOffset }: SegmentPlan): boolean =>
    places?.has(`${directory}/${segmentFileName(baseOffset, LOG_SUFFIX)}`) === true;
  if (plans.some(isJournaled)) {
    throw new MillraceError(
      "KAFKA_STORAGE_ERROR",
      `the commit journal holds records of ${directory}. Stop the broker in order, or start it once if it was killed; then repair the log`,
      { retriable: false },
    );
  }
}

/** Its files may be gone. @throws FileError `NOT_FOUND` */
async function assertKnown(options: RepairOptions): Promise<void> {
  const { path, runtime } = options;
  const name = partitionName(options);
  const isKnown =
    (await loadStoredOffsets(runtime.fileSystem, path)).names.has(name) ||
    (await runtime.fileSystem.readDirectory(path)).some((entry) => entry.name === name);
  if (!isKnown) {
    throw new FileError("NOT_FOUND", `${path}/${name}`, `${path} has no partition ${name}`);
  }
}

/**
 * Creates what a start puts in place of a log whose files are gone: an empty segment at its former
 * end.
 */
async function beginAgain(options: RepairOptions, recoveryPoint: number): Promise<void> {
  const { fileSystem } = options.runtime;
  const directory = `${options.path}/${partitionName(options)}`;
  const path = `${directory}/${segmentFileName(recoveryPoint, LOG_SUFFIX)}`;
  await (await fileSystem.open(path, "createNew")).close();
  await fileSystem.syncDirectory(directory);
}

const partitionName = ({ partition, topic }: RepairOptions): string => `${topic}-${partition}`;

async function repair(options: RepairOptions): Promise<RepairReport> {
  const { apply, partition, path, runtime, topic } = options;
  const { compute, fileSystem } = runtime;
  const name = partitionName(options);
  const directory = `${path}/${name}`;
  const offsets = await openDirectoryAtRest(runtime, path);
  const isMissing = !(await hasFiles(fileSystem, directory));
  if (apply && isMissing) {
    await fileSystem.createDirectory(directory);
    await fileSystem.syncDirectory(path);
  } else if (apply) {
    await finishSwaps({ fileSystem, compute, directory });
  }
  const log = await openLogAtRest(runtime, directory, offsets);
  const quarantine = log.quarantine ?? (isMissing ? `${directory} is missing` : undefined);
  const plans = await planRepair(runtime, log);
  await assertNotJournaled(options, directory, plans);
  if (apply && (plans.length > 0 || quarantine !== undefined)) {
    await removeDerived({ fileSystem, compute, directory }, plans[0]?.ranges[0]?.baseOffset ?? 0);
  }
  const ranges: RepairedRange[] = [];
  const side = `${name}.${stamp(runtime.clock.nowMs())}-repair`;
  for (const plan of plans) {
    const saved = apply ? await saveRanges(options, plan, side) : [];
    if (apply) {
      await replaceSegment(options, plan);
    }
    ranges.push(...plan.ranges.map((range, index) => repaired(plan, range, saved[index])));
  }
  if (apply && isMissing) {
    // After the placeholders: without a stored log start, the first segment counts as the start.
    await beginAgain(options, log.recoveryPoint);
  }
  if (apply) {
    await removeQuarantine(fileSystem, directory);
    // Also when nothing was left to do: a repair that was killed may not have synced its rename.
    await fileSystem.syncDirectory(directory);
  }
  return {
    topic,
    partition,
    applied: apply && (ranges.length > 0 || quarantine !== undefined),
    ranges,
    lostOffsets: ranges.reduce((sum, range) => sum + range.lastOffset + 1 - range.firstOffset, 0),
    savedBytes: ranges.reduce((sum, range) => sum + range.sizeBytes, 0),
    quarantine,
  };
}

function repaired(
  plan: SegmentPlan,
  range: DamagedRange,
  savedAs: string | undefined,
): RepairedRange {
  return {
    segment: segmentFileName(plan.baseOffset, LOG_SUFFIX),
    position: range.from,
    sizeBytes: range.to - range.from,
    firstOffset: range.baseOffset,
    lastOffset: range.endOffset - 1,
    problem: range.problem,
    savedAs,
  };
}

/**
 * `20261121T044500123Z`: legal in a file name, and with an ending that no partition's directory
 * has.
 */
const stamp = (nowMs: number): string => new Date(nowMs).toISOString().replace(/[-:.]/g, "");

/**
 * Copies the damaged bytes to a directory of their own beside the partition's, durably.
 * @returns for each range its file, relative to the data directory
 */
async function saveRanges(
  options: RepairOptions,
  plan: SegmentPlan,
  side: string,
): Promise<readonly (string | undefined)[]> {
  const { path, runtime } = options;
  const { fileSystem } = runtime;
  const saved: (string | undefined)[] = [];
  for (const { from, to } of plan.ranges) {
    if (from === to) {
      saved.push(undefined);
      continue;
    }
    await fileSystem.createDirectory(`${path}/${side}`);
    const segment = segmentFileName(plan.baseOffset, LOG_SUFFIX);
    const name = `${segment}.${from}-${to}`;
    const source = await fileSystem.open(`${path}/${partitionName(options)}/${segment}`, "read");
    const target = await fileSystem.open(`${path}/${side}/${name}`, "createNew");
    try {
      await copyBytes({ source, target, from, to, at: 0 });
      await target.sync();
    } finally {
      await source.close();
      await target.close();
    }
    await fileSystem.syncDirectory(`${path}/${side}`);
    await fileSystem.syncDirectory(path);
    saved.push(`${side}/${name}`);
  }
  return saved;
}

/**
 * Writes the segment again, with placeholders where ranges are damaged, and puts it in the old
 * one's place.
 */
async function replaceSegment(options: RepairOptions, plan: SegmentPlan): Promise<void> {
  const { fileSystem } = options.runtime;
  const directory = `${options.path}/${partitionName(options)}`;
  const path = `${directory}/${segmentFileName(plan.baseOffset, LOG_SUFFIX)}`;
  const temporary = path + TEMPORARY_SUFFIX;
  await removeIfPresent(fileSystem, temporary);
  const target = await fileSystem.open(temporary, "createNew");
  try {
    await writeRepaired(options, plan, { path, target });
    await target.sync();
  } finally {
    await target.close();
  }
  // The indexes describe the old file. Gone first, so that no crash leaves them beside the new one.
  for (const suffix of [OFFSET_INDEX_SUFFIX, TIME_INDEX_SUFFIX, INDEX_STATE_SUFFIX]) {
    await removeIfPresent(fileSystem, `${directory}/${segmentFileName(plan.baseOffset, suffix)}`);
  }
  await fileSystem.syncDirectory(directory);
  await fileSystem.rename(temporary, path);
  await fileSystem.syncDirectory(directory);
}

async function writeRepaired(
  { runtime }: RepairOptions,
  plan: SegmentPlan,
  files: { readonly path: string; readonly target: FileHandle },
): Promise<void> {
  const { target } = files;
  const source = plan.isMissing ? undefined : await runtime.fileSystem.open(files.path, "read");
  try {
    let from = 0;
    let at = 0;
    const copyUpTo = async (to: number): Promise<void> => {
      if (source !== undefined) {
        await copyBytes({ source, target, from, to, at });
        at += to - from;
      }
    };
    for (const range of plan.ranges) {
      await copyUpTo(range.from);
      const { baseOffset: firstOffset, endOffset } = range;
      const lost = { ...range, firstOffset, lastOffset: endOffset - 1 };
      const batches = placeholderBatches(lost, runtime.compute);
      await writeFully(target, batches, at);
      at += batches.reduce((sum, { length }) => sum + length, 0);
      from = range.to;
    }
    await copyUpTo(plan.sizeBytes);
  } finally {
    await source?.close();
  }
}

async function copyBytes(copy: {
  readonly source: FileHandle;
  readonly target: FileHandle;
  readonly from: number;
  readonly to: number;
  readonly at: number;
}): Promise<void> {
  const { at, from, source, target, to } = copy;
  for (let position = from; position < to; position += CHUNK_BYTES) {
    const bytes = await readFully(source, position, Math.min(CHUNK_BYTES, to - position));
    if (bytes === undefined) {
      throw new Error(`${source.path}: the file shrank while it was copied`);
    }
    await writeFully(target, [bytes], at + position - from);
  }
}
