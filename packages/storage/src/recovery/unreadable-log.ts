// Opens a log with a segment that the disk cannot read. The log is quarantined and nothing of it is
// cut, because the records may be the only copy and the error may pass. A later start that can read
// the segment ends the quarantine.

import { type FileSystem, splitPath } from "@millrace/runtime";
import { CHUNK_BYTES, exists } from "../files/files.js";
import { readQuarantine, removeQuarantine, storeQuarantine } from "../files/quarantine-marker.js";
import { parseSegmentFileName } from "../files/segment-name.js";
import { isUnreadable, Salvage, UNREADABLE_PROBLEM } from "../files/unreadable.js";
import { removeDerived } from "./derived-state.js";
import { storeFinding } from "./findings.js";
import { type RecoveredLog, type RecoverLogOptions, recoverLog } from "./log-recovery.js";

/** Reads all of a file, and returns its first unreadable block. */
async function findUnreadable(fileSystem: FileSystem, path: string): Promise<Salvage["found"]> {
  const salvage = new Salvage(fileSystem);
  const file = await salvage.fileSystem.open(path, "read");
  try {
    const chunk = new Uint8Array(CHUNK_BYTES);
    for (let position = 0; salvage.found === undefined; position += CHUNK_BYTES) {
      if ((await file.read(chunk, position)) < CHUNK_BYTES) {
        break;
      }
    }
    return salvage.found;
  } finally {
    await file.close();
  }
}

/**
 * Returns the reason for a quarantine.
 * @throws the error, unless it comes from a block that stays unreadable
 */
export async function unreadableDamage(fileSystem: FileSystem, error: unknown): Promise<string> {
  const mayBeSegment = isUnreadable(error) && parseSegmentFileName(splitPath(error.path).name);
  const found = mayBeSegment ? await findUnreadable(fileSystem, error.path) : undefined;
  if (found === undefined) {
    throw error;
  }
  return `${found.path}: the block at byte ${found.position} is damaged: ${UNREADABLE_PROBLEM}`;
}

/** Ends a quarantine for a segment that is readable again. Returns the reason of any other. */
async function checkQuarantine({
  directory,
  environment,
}: RecoverLogOptions): Promise<string | undefined> {
  const { compute, fileSystem } = environment.runtime;
  const marked = await readQuarantine(fileSystem, directory);
  const isForReads = marked?.endsWith(UNREADABLE_PROBLEM) === true;
  const name = (isForReads && /\d{20}\.log/.exec(marked)?.[0]) || "";
  const segment = parseSegmentFileName(name);
  const path = `${directory}/${name}`;
  const isPresent = segment !== undefined && (await exists(fileSystem, path));
  if (!isPresent || (await findUnreadable(fileSystem, path)) !== undefined) {
    return marked;
  }
  await removeDerived({ compute, directory, fileSystem }, segment.baseOffset);
  await removeQuarantine(fileSystem, directory);
  return undefined;
}

async function recoverAround(
  options: RecoverLogOptions,
  unreadable: string,
): Promise<RecoveredLog> {
  const { directory, environment } = options;
  const { runtime } = environment;
  if ((await readQuarantine(runtime.fileSystem, directory)) === undefined) {
    await storeFinding(options, () => storeQuarantine(runtime.fileSystem, directory, unreadable));
  }
  let recovered: RecoveredLog | undefined;
  const isWanted = (): boolean => recovered === undefined || recovered.parts.damage !== undefined;
  const { fileSystem } = new Salvage(runtime.fileSystem, isWanted);
  recovered = await recoverLog({
    ...options,
    unreadable,
    environment: { ...environment, runtime: { ...runtime, fileSystem } },
  });
  return recovered;
}

/** As `recoverLog`, whose steps can be repeated. */
export async function recoverAnyLog(options: RecoverLogOptions): Promise<RecoveredLog> {
  const { fileSystem } = options.environment.runtime;
  try {
    return await recoverLog({ ...options, readMarker: () => checkQuarantine(options) });
  } catch (error) {
    return await recoverAround(options, await unreadableDamage(fileSystem, error));
  }
}
