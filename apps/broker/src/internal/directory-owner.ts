// Root may repair or run a data directory that belongs to a service's user. The files that root
// creates there go to that user, because the service could not open them otherwise.

import { lchown, lstat, readdir, stat } from "node:fs/promises";
import { join } from "node:path";

const ROOT = 0;
/** The broker creates this directory, whereas a volume's top directory often belongs to root. */
const METADATA_DIRECTORY = "__cluster_metadata-0";

/** Yields root's entries. Links are not followed, and a hard link may be a file from elsewhere. */
async function* entriesOfRoot(directory: string): AsyncGenerator<string> {
  for (const name of await readdir(directory)) {
    const path = join(directory, name);
    const entry = await lstat(path).catch(() => undefined);
    if (entry?.uid === ROOT && (entry.isDirectory() || entry.nlink === 1)) {
      yield path;
    }
    if (entry?.isDirectory() === true) {
      yield* entriesOfRoot(path);
    }
  }
}

/**
 * Returns a function that gives the directory's owner every entry that root has created since.
 * The function does nothing unless this process is root and the directory is another user's.
 */
export async function rememberOwner(directory: string): Promise<() => Promise<void>> {
  const owner =
    process.geteuid?.() === ROOT
      ? await stat(join(directory, METADATA_DIRECTORY))
          .catch(() => stat(directory))
          .catch(() => undefined)
      : undefined;
  if (owner === undefined || owner.uid === ROOT) {
    return () => Promise.resolve();
  }
  const before = new Set<string>();
  for await (const path of entriesOfRoot(directory)) {
    before.add(path);
  }
  return async () => {
    for await (const path of entriesOfRoot(directory)) {
      if (!before.has(path)) {
        await lchown(path, owner.uid, owner.gid);
      }
    }
  };
}
