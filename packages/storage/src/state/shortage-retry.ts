// A truncation or a swap of segments cannot be undone halfway. So its steps wait while disk space or
// file handles are short. To the log's callers, that looks like a slow disk.

import { isFileError } from "../files/files.js";
import { type LogState, logName } from "./log-state.js";

/** The wait is limited because it holds the log's lock, which a shutdown needs. */
const RETRY_TIMEOUT_MS = 60_000;
const BACKOFF_MS_MIN = 100;
const BACKOFF_MS_MAX = 1_000;

/** Runs `step`, which must be safe to repeat and may use the reserve. Throws its last error. */
export async function retryOnShortage<T>(log: LogState, step: () => Promise<T>): Promise<T> {
  const { clock, logger } = log.runtime;
  const deadlineMs = clock.monotonicMs() + RETRY_TIMEOUT_MS;
  for (let attempt = 0; ; attempt++) {
    try {
      // All logs refuse records without the reserve, so a momentary shortage must not cost it.
      return await (attempt === 0 ? step() : log.services.reserve.useAll(step));
    } catch (error) {
      const isShort =
        isFileError(error, "TOO_MANY_OPEN_FILES") || isFileError(error, "STORAGE_FULL");
      if (!isShort || log.services.failure !== undefined || clock.monotonicMs() >= deadlineMs) {
        throw error;
      }
      if (attempt === 0) {
        logger.warn({ log: logName(log.id), error }, "waiting for disk space or file handles");
      }
      await clock.sleep(Math.min(BACKOFF_MS_MIN * 2 ** attempt, BACKOFF_MS_MAX));
    }
  }
}

/** Syncs the log's directory, which takes a file handle. */
export function syncLogDirectory(log: LogState): Promise<void> {
  return retryOnShortage(log, () => log.runtime.fileSystem.syncDirectory(log.directory));
}
