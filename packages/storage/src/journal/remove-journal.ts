import type { FileSystem } from "@millrace/runtime";
import { removeIfPresent } from "../files/files.js";
import { JOURNAL_FILES } from "./commit-journal-format.js";

/**
 * Removes the journal's files durably. The current one goes last, because it may hold a `forget` for
 * extents of the other. A replay of the other alone would put truncated records over acknowledged ones.
 * @param currentPath the file with the newest frames, if there is one
 */
export async function removeJournal(
  fileSystem: FileSystem,
  path: string,
  currentPath: string | undefined,
): Promise<void> {
  const paths = JOURNAL_FILES.map((name) => `${path}/${name}`);
  let wasThere = false;
  for (const otherPath of paths.filter((each) => each !== currentPath)) {
    wasThere = (await removeIfPresent(fileSystem, otherPath)) || wasThere;
  }
  if (currentPath !== undefined) {
    // Even if the other file was missing: a killed process may have removed it without a sync.
    await fileSystem.syncDirectory(path);
    wasThere = (await removeIfPresent(fileSystem, currentPath)) || wasThere;
  }
  if (wasThere) {
    await fileSystem.syncDirectory(path);
  }
}
