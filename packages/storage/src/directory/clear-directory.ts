// Deletes the logs of a data directory, and nothing that somebody else has put there.

import { type FileSystem, joinPath } from "@millrace/runtime";
import {
  CHECKED_RESTARTS_FILE,
  CLEAN_SHUTDOWN_FILE,
  CLEANER_OFFSET_FILE,
  COMMITTED_OFFSET_FILE,
  DIRECTORY_METADATA_FILE,
  DOUBT_FILE,
  isDeletedDirectory,
  LOG_START_OFFSET_FILE,
  ONLY_COPIES_FILE,
  PARTITION_METADATA_FILE,
  parsePartitionDirectory,
  parseSegmentFileName,
  RECOVERY_POINT_FILE,
  RESERVE_FILE,
  SET_ASIDE_DIRECTORY,
  TEMPORARY_SUFFIX,
  TRIAL_DIRECTORY,
} from "../files/segment-name.js";
import { SCRUB_PLACE_FILE } from "./scrubber.js";

const OWN_DIRECTORIES: readonly string[] = [SET_ASIDE_DIRECTORY, TRIAL_DIRECTORY];
/** The directory's identity comes last, so that an interrupted deletion can be repeated. */
const OWN_FILES: readonly string[] = [
  CHECKED_RESTARTS_FILE,
  CLEAN_SHUTDOWN_FILE,
  CLEANER_OFFSET_FILE,
  COMMITTED_OFFSET_FILE,
  DOUBT_FILE,
  LOG_START_OFFSET_FILE,
  ONLY_COPIES_FILE,
  RECOVERY_POINT_FILE,
  RESERVE_FILE,
  SCRUB_PLACE_FILE,
  DIRECTORY_METADATA_FILE,
];

/** A name such as `photos-2024` fits a partition too, so the content decides. */
async function isLog(files: FileSystem, directory: string, name: string): Promise<boolean> {
  if (parsePartitionDirectory(name) === undefined) {
    return isDeletedDirectory(name);
  }
  const entries = await files.readDirectory(joinPath(directory, name));
  const isOfLog = (entry: { readonly name: string }): boolean =>
    entry.name.startsWith(PARTITION_METADATA_FILE) ||
    parseSegmentFileName(entry.name) !== undefined;
  return entries.length === 0 || entries.some(isOfLog);
}

/** Returns a folder that is named like a partition, such as `photos-2024`, but holds no log. */
export async function findFalsePartition(
  files: FileSystem,
  directory: string,
): Promise<string | undefined> {
  for (const { kind, name } of await files.readDirectory(directory)) {
    const isNamedSo = kind === "directory" && parsePartitionDirectory(name) !== undefined;
    if (isNamedSo && !(await isLog(files, directory, name))) {
      return name;
    }
  }
  return undefined;
}

/**
 * Deletes the partitions, the checkpoints and the identity. No broker may be using the directory.
 * @param furtherFiles the names of the caller's own files, which are deleted too
 */
export async function clearDataDirectory(
  files: FileSystem,
  directory: string,
  furtherFiles: readonly string[],
): Promise<void> {
  const fileNames = new Set<string>();
  for (const { kind, name } of await files.readDirectory(directory)) {
    if (kind !== "directory") {
      fileNames.add(name);
    } else if (OWN_DIRECTORIES.includes(name) || (await isLog(files, directory, name))) {
      await files.removeDirectory(joinPath(directory, name));
    }
  }
  const own = [...furtherFiles, ...OWN_FILES].flatMap((name) => [name + TEMPORARY_SUFFIX, name]);
  for (const name of own.filter((each) => fileNames.has(each))) {
    await files.removeFile(joinPath(directory, name));
  }
  await files.syncDirectory(directory);
}
