// A data directory often lies in a repository, and has passwords, private keys and records.

import { readdir, rm, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";

const IGNORE_FILE = ".gitignore";

/** What brokers, `cluster start`, a restore and the file system put at the top of a data directory. */
const OWN_NAMES: readonly RegExp[] = [
  /-(\d+|delete|stray|repair|checkpoint)$/,
  /^(\.millrace_|\.lock(ing)?-|restore-)/,
  /^(meta\.properties|keyring|doubtful|scrub-place|checked-restarts|only-copies|set-aside)$/,
  /^(tls|admin\.password|cluster-secret|nodes|lost\+found|\.DS_Store)$/,
];

const isOwn = (name: string): boolean =>
  OWN_NAMES.some((pattern) => pattern.test(name.replace(/\.tmp$/, "")));

/**
 * Makes git ignore a folder that holds nothing but Millrace's data, and resolves to whether it has
 * done so. It never fails, because a broker must also start on a full disk.
 */
export async function hideFromGit(folder: string): Promise<boolean> {
  const names = await readdir(folder).catch(() => undefined);
  // The current folder is the project's, even while it is empty.
  if (names?.every(isOwn) !== true || resolve(folder) === process.cwd()) {
    return false;
  }
  const path = join(folder, IGNORE_FILE);
  try {
    await writeFile(path, "*\n", { flush: true });
    return true;
  } catch {
    // An empty file would pass for the user's own at the next start.
    await rm(path, { force: true }).catch(() => undefined);
    return false;
  }
}
