// A log's files as a start would judge them, without changing anything: for `log verify` and
// `log repair`. Only a start replays the commit journal, so after a kill the files may lack what is
// durable there.

import type { Compute, FileSystem } from "@millrace/runtime";
import { splitPath } from "@millrace/runtime";
import { hasFiles } from "../directory/found-log.js";
import { readQuarantine } from "../files/quarantine-marker.js";
import { FLUSH_OS_FILE, LOG_SUFFIX, segmentBases, segmentFileName } from "../files/segment-name.js";
import { loadStoredOffsets, type StoredOffsets } from "../files/stored-offsets.js";
import type { EpochEntry } from "../files/text-checkpoints.js";
import { journaledEpochs, newerEpochs } from "../journal/journal-reader.js";
import { rebuildEpochs } from "../recovery/epoch-rebuild.js";
import { LeaderEpochs } from "../segment/leader-epochs.js";
import { type SegmentSurvey, surveySegment, type VisitGood } from "../segment/survey.js";
import { loadEpochs } from "../state/epoch-checkpoint.js";

export interface InspectRuntime {
  readonly fileSystem: FileSystem;
  readonly compute: Compute;
}

export interface LogAtRest {
  /** The partition's. */
  readonly directory: string;
  /** The checkpoints know the log, and its files are gone. */
  readonly isMissing: boolean;
  /**
   * The base offsets of its segments, in order, without those wholly before the log start, which a
   * power cut can bring back.
   */
  readonly bases: readonly number[];
  /** Everything before it was on the disk once. */
  readonly recoveryPoint: number;
  /** Whether a power cut may have lost earlier writes and kept later ones, as with `flush=os`. */
  readonly mayHaveHoles: boolean;
  /** Undefined: the checkpoint is lost. */
  readonly logStartOffset: number | undefined;
  /** From the batches when their file is lost. */
  readonly epochs: LeaderEpochs;
  /** Why the log is quarantined, if it is. */
  readonly quarantine: string | undefined;
}

/** A data directory's information about all its logs. */
export interface DirectoryAtRest extends StoredOffsets {
  /** After a kill, and while a broker runs, the logs' own files may lack some. */
  readonly journaledEpochs: ReadonlyMap<string, readonly EpochEntry[]>;
}

export async function openDirectoryAtRest(
  runtime: InspectRuntime,
  path: string,
): Promise<DirectoryAtRest> {
  const epochs = await journaledEpochs(runtime, path);
  return { ...(await loadStoredOffsets(runtime.fileSystem, path)), journaledEpochs: epochs };
}

export async function openLogAtRest(
  runtime: InspectRuntime,
  directory: string,
  offsets: DirectoryAtRest,
): Promise<LogAtRest> {
  const { fileSystem } = runtime;
  const { name } = splitPath(directory);
  const isMissing = !(await hasFiles(fileSystem, directory));
  const logStartOffset = offsets.logStartOffsets?.get(name);
  const entries = isMissing ? [] : await fileSystem.readDirectory(directory);
  const all = segmentBases(entries);
  const bases = all.filter((_, index) => (all[index + 1] ?? Infinity) > (logStartOffset ?? 0));
  const stored = await loadEpochs(fileSystem, directory);
  const journaled = offsets.journaledEpochs.get(name) ?? [];
  const own = stored ?? (await rebuildEpochs({ ...runtime, directory, bases })).epochs;
  const isJournaled = stored !== undefined && newerEpochs(stored.entries, journaled) === journaled;
  return {
    directory,
    isMissing,
    bases,
    recoveryPoint: offsets.recoveryPoints?.get(name) ?? 0,
    mayHaveHoles:
      offsets.recoveryPoints !== undefined && entries.some((entry) => entry.name === FLUSH_OS_FILE),
    logStartOffset,
    epochs: isJournaled ? new LeaderEpochs(journaled) : own,
    quarantine: await readQuarantine(fileSystem, directory),
  };
}

/** Offsets before the first segment that should be there; undefined when none are missing. */
export function missingFront({
  bases,
  epochs,
  logStartOffset,
  recoveryPoint,
}: LogAtRest): { readonly from: number; readonly to: number } | undefined {
  const to = bases[0] ?? recoveryPoint;
  const from = logStartOffset ?? bases[0] ?? epochs.entries[0]?.startOffset ?? 0;
  return from < to ? { from, to } : undefined;
}

export interface SurveyedSegment {
  readonly baseOffset: number;
  readonly path: string;
  readonly sizeBytes: number;
  readonly survey: SegmentSurvey;
}

/** @param visit sees every good batch */
export async function surveyLogSegment(
  { compute, fileSystem }: InspectRuntime,
  log: LogAtRest,
  { index, visit }: { readonly index: number; readonly visit?: VisitGood | undefined },
): Promise<SurveyedSegment> {
  const baseOffset = log.bases[index] ?? 0;
  const path = `${log.directory}/${segmentFileName(baseOffset, LOG_SUFFIX)}`;
  const file = await fileSystem.open(path, "read");
  try {
    const size = await file.size();
    const survey = await surveySegment({
      file,
      size,
      compute,
      baseOffset,
      nextSegment: log.bases[index + 1],
      recoveryPoint: log.recoveryPoint,
      mayHaveHoles: log.mayHaveHoles,
      isQuarantined: log.quarantine !== undefined,
      epochs: log.epochs,
      visit,
    });
    return { baseOffset, path, sizeBytes: size, survey };
  } finally {
    await file.close();
  }
}
