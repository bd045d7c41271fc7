// On Windows, a program that has a file open can keep others from opening, renaming or removing it.
// Virus scanners, indexers and backups do that for a moment, so a refusal is retried for a while.

import { FileError, type FileSystem } from "../file-system.js";

const HELD_SECONDS_MAX = 10;
const PAUSE_MS_MAX = 100;

type Sleep = (delayMs: number) => Promise<void>;

/** Windows has one error for a held file and for a missing right. A refusal changes nothing. */
async function whenReleased<Value>(sleep: Sleep, operation: () => Promise<Value>): Promise<Value> {
  for (let waitedMs = 0; ;) {
    try {
      return await operation();
    } catch (error) {
      if (!(error instanceof FileError) || error.code !== "PERMISSION_DENIED") {
        throw error;
      }
      if (waitedMs >= HELD_SECONDS_MAX * 1_000) {
        const advice =
          `Windows refused this for ${HELD_SECONDS_MAX} seconds. Close the program that has the ` +
          "file open, exclude the folder from virus scans and backups, or check its permissions.";
        const message = `${error.message}. ${advice}`;
        throw new FileError(error.code, error.path, message, { cause: error.cause });
      }
    }
    const pauseMs = Math.min(waitedMs + 1, PAUSE_MS_MAX);
    await sleep(pauseMs);
    waitedMs += pauseMs;
  }
}

/** Returns a file system that waits for files which another program holds. */
export function waitingForHeldFiles(inner: FileSystem, sleep: Sleep): FileSystem {
  return {
    open: (path, mode, options) => whenReleased(sleep, () => inner.open(path, mode, options)),
    readFile: (path) => whenReleased(sleep, () => inner.readFile(path)),
    status: (path) => whenReleased(sleep, () => inner.status(path)),
    rename: (from, to) => whenReleased(sleep, () => inner.rename(from, to)),
    removeFile: (path) => whenReleased(sleep, () => inner.removeFile(path)),
    removeDirectory: (path) => whenReleased(sleep, () => inner.removeDirectory(path)),
    createDirectory: (path) => inner.createDirectory(path),
    readDirectory: (path) => inner.readDirectory(path),
    syncDirectory: (path) => inner.syncDirectory(path),
    lockDirectory: (path) => inner.lockDirectory(path),
    availableBytes: (path) => inner.availableBytes(path),
  };
}
