// The marker of a clean stop tells the next start that all files and their names are on the disk.
// A program takes it before it changes a data directory, and stores it after its last sync.

import type { FileSystem } from "@millrace/runtime";
import { removeIfPresent, replaceFile } from "./files.js";
import { CLEAN_SHUTDOWN_FILE } from "./segment-name.js";

/** Returns whether the last stop was a clean one. The marker is gone, durably, when this resolves. */
export async function takeCleanShutdownMarker(
  fileSystem: FileSystem,
  directory: string,
): Promise<boolean> {
  const wasThere = await removeIfPresent(fileSystem, `${directory}/${CLEAN_SHUTDOWN_FILE}`);
  if (wasThere) {
    await fileSystem.syncDirectory(directory);
  }
  return wasThere;
}

export async function markCleanShutdown(fileSystem: FileSystem, directory: string): Promise<void> {
  await replaceFile(fileSystem, { directory, name: CLEAN_SHUTDOWN_FILE, content: "version=1\n" });
}
