// A partition's directory found at a start: whose it is by its metadata file, its recovery, and
// what the operator is told.

import { MillraceError } from "@millrace/protocol";
import type { FileSystem } from "@millrace/runtime";
import { isFileError, readTextIfPresent } from "../files/files.js";
import {
  METADATA_LOG,
  PARTITION_METADATA_FILE,
  type PartitionName,
  parsePartitionDirectory,
  TEMPORARY_SUFFIX,
} from "../files/segment-name.js";
import type { StoredOffsets } from "../files/stored-offsets.js";
import { decodePartitionMetadata } from "../files/text-checkpoints.js";
import { NIL_TOPIC_ID } from "../log/log.js";
import { parseLogConfig } from "../log-config.js";
import type { RecoveryReport } from "../log-types.js";
import type { LogEnvironment, RecoveredLog } from "../recovery/log-recovery.js";
import { recoverAnyLog } from "../recovery/unreadable-log.js";
import { START_EMPTY } from "./remedies.js";

/** A log has it until its topic's settings are known. */
const defaultConfig = parseLogConfig();

export interface FoundLog {
  readonly environment: LogEnvironment;
  readonly path: string;
  /** The directory's, in `path`. */
  readonly name: string;
  readonly offsets: StoredOffsets;
  readonly areNamesDurable: boolean;
  /** The evidence that the commit journal has lost records. */
  readonly journalDoubt: string | undefined;
}

/**
 * A log that the checkpoints know and whose files are gone comes back quarantined. Undefined for a
 * directory whose creation was interrupted: it will be tried again, or never.
 */
export async function recoverFoundLog(found: FoundLog): Promise<RecoveredLog | undefined> {
  const { environment, name, offsets, areNamesDurable } = found;
  const directory = `${found.path}/${name}`;
  const { fileSystem } = environment.runtime;
  const text = await readTextIfPresent(fileSystem, `${directory}/${PARTITION_METADATA_FILE}`);
  const isMissing = text === undefined && !(await hasFiles(fileSystem, directory));
  if (isMissing && !offsets.names.has(name)) {
    return undefined;
  }
  if (isMissing) {
    await fileSystem.createDirectory(directory);
    await fileSystem.syncDirectory(found.path);
  }
  const { topic, partition } = parsePartitionDirectory(name) as PartitionName;
  const topicId = (text === undefined ? undefined : decodePartitionMetadata(text)) ?? NIL_TOPIC_ID;
  const recovered = await recoverAnyLog({
    recoveryPoint: offsets.recoveryPoints?.get(name) ?? 0,
    isRecoveryPointLost: offsets.recoveryPoints === undefined,
    logStartOffset: offsets.logStartOffsets?.get(name),
    cleanedTo: offsets.cleanerOffsets?.get(name) ?? 0,
    committedOffset: offsets.committedOffsets?.get(name) ?? 0,
    isMissing,
    areNamesDurable,
    environment,
    id: { topic, topicId, partition },
    directory,
    config: defaultConfig,
  });
  const { parts, report } = recovered;
  tell(environment, report, parts.doubt);
  // The metadata log never uses the journal.
  parts.doubt ??= name === METADATA_LOG ? undefined : found.journalDoubt;
  return recovered;
}

/** @throws MillraceError `KAFKA_STORAGE_ERROR` when the log in `directory` is gone */
export async function assertLogIsThere(fileSystem: FileSystem, directory: string): Promise<void> {
  if (!(await hasFiles(fileSystem, directory))) {
    const message = `${directory} is missing, and without it nothing is known about the other partitions. Nothing was changed. ${START_EMPTY}. On a single broker, put the directory back from a backup and start again. If \`millrace restore\` was interrupted here, delete the data directory and restore again`;
    throw new MillraceError("KAFKA_STORAGE_ERROR", message, { retriable: false });
  }
}

/**
 * Whether a partition's directory is there and holds a log. One whose creation was interrupted does
 * not: nothing had been promised before its metadata was in place. An empty directory and one with
 * only temporary files are the same: a power cut may turn either into the other.
 */
export async function hasFiles(fileSystem: FileSystem, directory: string): Promise<boolean> {
  try {
    const entries = await fileSystem.readDirectory(directory);
    return entries.some(({ name }) => !name.endsWith(TEMPORARY_SUFFIX));
  } catch (error) {
    if (isFileError(error, "NOT_FOUND")) {
      return false;
    }
    throw error;
  }
}

function tell(
  { runtime }: LogEnvironment,
  report: RecoveryReport,
  doubt: string | undefined,
): void {
  const { topic, partition, cutBytes, cutReason, damage } = report;
  if (damage !== undefined) {
    runtime.logger.error({ topic, partition, damage }, "log quarantined");
  } else if (doubt !== undefined) {
    runtime.logger.error({ topic, partition, doubt }, "the log may have lost acknowledged records");
  } else if (cutBytes > 0) {
    runtime.logger.warn({ topic, partition, cutBytes, cutReason }, "torn tail cut");
  }
}
