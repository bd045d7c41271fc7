// After an unclean stop, writes the commit journal's content into the logs' own files, before they
// are recovered. Idempotent: the same bytes go to the same places, and the journal is removed only
// when all of them are synced. `removeJournal` keeps that true for a crash between its two files.

import { MillraceError } from "@millrace/protocol";
import { createTextDecoder, type FileHandle } from "@millrace/runtime";
import { storeDoubt } from "../files/doubt-marker.js";
import {
  exists,
  isFileError,
  readFully,
  readTextIfPresent,
  removeIfPresent,
  replaceFile,
  writeFully,
} from "../files/files.js";
import { forEachBounded } from "../files/for-each-bounded.js";
import { storeQuarantine } from "../files/quarantine-marker.js";
import { EPOCH_CHECKPOINT_FILE, LOG_SUFFIX, segmentFileName } from "../files/segment-name.js";
import { decodeEpochCheckpoint } from "../files/text-checkpoints.js";
import { Salvage } from "../files/unreadable.js";
import { JOURNAL_FILES, JOURNAL_HEADER_BYTES } from "../journal/commit-journal-format.js";
import {
  collectExtents,
  type ExtentPlace,
  journalFrames,
  lastSegment,
  newerEpochs,
  type OpenJournal,
  openJournals,
} from "../journal/journal-reader.js";
import { removeJournal } from "../journal/remove-journal.js";
import type { StorageRuntime } from "../storage-config.js";
import { unreadableDamage } from "./unreadable-log.js";

interface ReplayOptions {
  readonly runtime: Pick<StorageRuntime, "fileSystem" | "compute" | "logger">;
  /** The data directory. */
  readonly path: string;
  readonly logsAtOnceMax: number;
  /** Returns whether some records are on no other broker. */
  readonly hasOnlyCopies: () => Promise<boolean>;
}

/** The replay removes the journal, and with it records that may still be rescued. */
async function assertReplicated({ hasOnlyCopies }: ReplayOptions, path: string): Promise<void> {
  if (await hasOnlyCopies()) {
    const message = `the disk cannot read a part of ${path}, and this broker has records that no other has. Nothing was removed. Check the disk and start again. If the error lasts, replace the file with a copy that \`ddrescue\` or \`dd conv=noerror,sync\` has made: the records in the unreadable part may be lost`;
    throw new MillraceError("KAFKA_STORAGE_ERROR", message, { retriable: false });
  }
}

/**
 * Writes and syncs what the journal holds, then removes it. A log whose bytes cannot be put in
 * place without a gap is quarantined.
 */
export async function replayJournal(options: ReplayOptions): Promise<void> {
  const { logsAtOnceMax, path, runtime } = options;
  let isCollecting = true;
  // Afterwards only verified frames are read, and an error must not put other bytes into a log.
  const salvage = new Salvage(runtime.fileSystem, () => isCollecting);
  const journals = await openJournals({ ...runtime, fileSystem: salvage.fileSystem }, path);
  let bytes = 0;
  let currentPath: string | undefined;
  try {
    currentPath = await findCurrent(runtime, journals);
    const damages = await filesWithoutHeader(runtime, path, journals);
    // The frames after a damaged one are still replayed.
    const found = await collectExtents(runtime, journals, (file, position) => {
      damages.push({ path: file.path, position });
    });
    isCollecting = false;
    if (salvage.found !== undefined) {
      await assertReplicated(options, salvage.found.path);
      // At the journal's end, it would pass for an interrupted write.
      damages.unshift(salvage.found);
    }
    await noteDamage(options, damages);
    const existing: [directory: string, extents: readonly ExtentPlace[]][] = [];
    await forEachBounded([...found], logsAtOnceMax, async ([name, extents]) => {
      const directory = `${path}/${name}`;
      const last = await lastSegment(runtime.fileSystem, directory);
      if (last !== undefined) {
        existing.push([directory, extents]);
        const replayed = await replayLog(options, { directory, last }, extents);
        bytes += replayed;
      }
    });
    // Last, because the batches must be in place, and these files must not take their space.
    await forEachBounded(existing, logsAtOnceMax, (log) => replayEpochs(runtime, ...log));
  } finally {
    await Promise.all(journals.map(({ file }) => file.close()));
  }
  await removeJournal(runtime.fileSystem, path, currentPath);
  if (bytes > 0) {
    runtime.logger.info({ path, bytes }, "commit journal replayed");
  }
}

interface Damage {
  readonly path: string;
  readonly position: number;
}

/** Frames follow a header only when it is synced, and one of its two copies survives each rewrite. */
async function filesWithoutHeader(
  { fileSystem }: ReplayOptions["runtime"],
  directory: string,
  journals: readonly OpenJournal[],
): Promise<Damage[]> {
  const damages: Damage[] = [];
  for (const path of JOURNAL_FILES.map((name) => `${directory}/${name}`)) {
    const isUnread =
      journals.every(({ file }) => file.path !== path) && (await exists(fileSystem, path));
    if (isUnread && (await fileSystem.status(path)).size > JOURNAL_HEADER_BYTES) {
      damages.push({ path, position: 0 });
    }
  }
  return damages;
}

/** The damaged bytes may have held records of any log, so all logs become doubtful. */
async function noteDamage(
  { path, runtime }: ReplayOptions,
  damages: readonly Damage[],
): Promise<void> {
  for (const damage of damages) {
    runtime.logger.error({ ...damage }, "commit journal damaged");
  }
  const [first] = damages;
  if (first !== undefined) {
    await storeDoubt(
      runtime.fileSystem,
      path,
      `${first.path} is damaged at byte ${first.position}`,
    );
  }
}

/**
 * Returns the path of the newest file that has a frame. An empty file's generation does not count:
 * its header may be unsynced, and a power cut would then make it the older file again.
 */
async function findCurrent(
  runtime: ReplayOptions["runtime"],
  oldestFirst: readonly OpenJournal[],
): Promise<string | undefined> {
  for (const journal of oldestFirst.toReversed()) {
    for await (const { entries } of journalFrames(runtime, journal)) {
      if (entries !== undefined) {
        return journal.file.path;
      }
    }
  }
  return undefined;
}

async function replayLog(
  options: ReplayOptions,
  { directory, last }: { readonly directory: string; readonly last: number },
  extents: readonly ExtentPlace[],
): Promise<number> {
  const { runtime } = options;
  // A sealed segment was synced before its successor was made, and may have been compacted or
  // removed since.
  const due = extents.filter(({ baseOffset, kind }) => kind === "extent" && baseOffset === last);
  try {
    return due.length === 0 ? 0 : await replayExtents(runtime, { directory, last }, due);
  } catch (error) {
    // A write into an unreadable block fails, because the kernel reads the rest of the block first.
    await unreadableDamage(runtime.fileSystem, error);
    await assertReplicated(options, `${directory}/${segmentFileName(last, LOG_SUFFIX)}`);
    await storeQuarantine(
      runtime.fileSystem,
      directory,
      `the commit journal was not replayed: ${(error as Error).message}`,
    );
    return 0;
  }
}

async function replayExtents(
  { fileSystem, logger }: ReplayOptions["runtime"],
  { directory, last }: { readonly directory: string; readonly last: number },
  due: readonly ExtentPlace[],
): Promise<number> {
  const file = await fileSystem.open(
    `${directory}/${segmentFileName(last, LOG_SUFFIX)}`,
    "readWrite",
  );
  let bytes = 0;
  try {
    let size = await file.size();
    for (const extent of due) {
      if (extent.position > size) {
        const problem = `${file.path}: bytes ${size} to ${extent.position} are neither there nor in the commit journal`;
        logger.error({ path: directory }, problem);
        await storeQuarantine(fileSystem, directory, problem);
        break;
      }
      await copy(extent, file);
      size = Math.max(size, extent.position + extent.sizeBytes);
      bytes += extent.sizeBytes;
    }
    await file.sync();
  } finally {
    await file.close();
  }
  return bytes;
}

/**
 * The log's own file may have been stored later: it knows newer ones then. If it is damaged or missing, the
 * journal's epochs may be outdated, so the log reads them from its batches.
 */
async function replayEpochs(
  { fileSystem, logger }: ReplayOptions["runtime"],
  directory: string,
  extents: readonly ExtentPlace[],
): Promise<void> {
  const name = EPOCH_CHECKPOINT_FILE;
  const place = extents.findLast(({ kind }) => kind === "epochs");
  if (place === undefined) {
    return;
  }
  const text = await readTextIfPresent(fileSystem, `${directory}/${name}`);
  const stored = decodeEpochCheckpoint(text ?? "");
  const content = createTextDecoder().decode(await read(place));
  const journaled = decodeEpochCheckpoint(content);
  if (stored === undefined || newerEpochs(stored, journaled) !== journaled) {
    // A start that was killed may have changed the file, and a power cut must not undo that without the journal.
    await fileSystem.syncDirectory(directory);
    return;
  }
  await replaceFile(fileSystem, { directory, name, content }).catch(async (error: unknown) => {
    if (!isFileError(error, "STORAGE_FULL")) {
      throw error;
    }
    // A full disk must not stop the start, and an outdated file would make the batches look damaged.
    await removeIfPresent(fileSystem, `${directory}/${name}`);
    await fileSystem.syncDirectory(directory);
    logger.warn({ directory, error }, "leader epochs not stored");
  });
}

async function copy(extent: ExtentPlace, file: FileHandle): Promise<void> {
  await writeFully(file, [await read(extent)], extent.position);
}

async function read({ at, file, sizeBytes }: ExtentPlace): Promise<Uint8Array> {
  const bytes = await readFully(file, at, sizeBytes);
  if (bytes === undefined) {
    throw new Error(`${file.path}: the file shrank while it was replayed`);
  }
  return bytes;
}
