// The offsets in a data directory's checkpoint files: each log's recovery point, log start, cleaner
// offset and high watermark. They name a log from its creation on, so they also say which logs
// there must be. The directory of a deleted log stays under another name until they name it no
// more.

import type { FileSystem } from "@millrace/runtime";
import { readTextIfPresent } from "./files.js";
import {
  CLEANER_OFFSET_FILE,
  COMMITTED_OFFSET_FILE,
  deletedAmong,
  LOG_START_OFFSET_FILE,
  RECOVERY_POINT_FILE,
} from "./segment-name.js";
import { decodeOffsetCheckpoint, type OffsetCheckpoint } from "./text-checkpoints.js";

/** Each undefined when its file is missing or damaged. */
export interface StoredOffsets {
  readonly recoveryPoints: OffsetCheckpoint | undefined;
  readonly logStartOffsets: OffsetCheckpoint | undefined;
  readonly cleanerOffsets: OffsetCheckpoint | undefined;
  readonly committedOffsets: OffsetCheckpoint | undefined;
  /** The logs that must be there, by the names of their directories. */
  readonly names: ReadonlySet<string>;
}

/** @param path the data directory */
export async function loadStoredOffsets(
  fileSystem: FileSystem,
  path: string,
): Promise<StoredOffsets> {
  const load = async (name: string): Promise<OffsetCheckpoint | undefined> => {
    const text = await readTextIfPresent(fileSystem, `${path}/${name}`);
    return text === undefined ? undefined : decodeOffsetCheckpoint(text);
  };
  const recoveryPoints = await load(RECOVERY_POINT_FILE);
  const logStartOffsets = await load(LOG_START_OFFSET_FILE);
  const names = new Set([...(recoveryPoints?.keys() ?? []), ...(logStartOffsets?.keys() ?? [])]);
  const entries = await fileSystem.readDirectory(path);
  const present = new Set(entries.map(({ name }) => name));
  for (const name of deletedAmong(names, entries)) {
    // A successor gets its directory only once the checkpoints have forgotten the deleted log.
    if (!present.has(name)) {
      names.delete(name);
    }
  }
  return {
    recoveryPoints,
    logStartOffsets,
    cleanerOffsets: await load(CLEANER_OFFSET_FILE),
    committedOffsets: await load(COMMITTED_OFFSET_FILE),
    names,
  };
}
