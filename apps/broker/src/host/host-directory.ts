// The folder `nodes` in the data directory: the host's id, the generated cluster secret, and one
// data directory for each node but the first.

import { randomUUID } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { nodeFileSystem } from "@millrace/runtime/node";

const FOLDER = "nodes";
export const SECRET_FILE = "cluster-secret";

export const nodeDirectory = (dataDirectory: string, index: number): string =>
  index === 0 ? dataDirectory : join(dataDirectory, FOLDER, String(index));

const orIfMissing =
  <T>(value: T) =>
  (error: NodeJS.ErrnoException): T => {
    if (error.code !== "ENOENT" && error.code !== "ENOTDIR") {
      throw error;
    }
    return value;
  };

/** Returns the number of nodes whose data the directory holds. */
export async function storedNodeCount(dataDirectory: string): Promise<number> {
  // The first node reports a data directory that cannot be read.
  const names = await readdir(join(dataDirectory, FOLDER)).catch(() => []);
  return 1 + Math.max(0, ...names.filter((name) => /^\d+$/.test(name)).map(Number));
}

const leavingMark = (dataDirectory: string, index: number): string =>
  join(dataDirectory, FOLDER, `${index}.leaving`);

export const isMarkedLeaving = (dataDirectory: string, index: number): boolean =>
  existsSync(leavingMark(dataDirectory, index));

export function markLeaving(
  dataDirectory: string,
  index: number,
  isLeaving: boolean,
): Promise<void> {
  const path = leavingMark(dataDirectory, index);
  return isLeaving ? writeFile(path, "", { flush: true }) : rm(path, { force: true });
}

/** The folder loses its name first, so that no start finds half a node. */
export async function deleteNodeDirectory(dataDirectory: string, index: number): Promise<void> {
  const removed = join(dataDirectory, FOLDER, "removed");
  await rm(removed, { recursive: true, force: true });
  const folder = join(dataDirectory, FOLDER, String(index));
  if (existsSync(folder)) {
    await nodeFileSystem.rename(folder, removed);
  }
  await markLeaving(dataDirectory, index, false);
  await rm(removed, { recursive: true, force: true });
}

/** Returns the content of a file, which is random at the first start and then stays. */
export async function generated(dataDirectory: string, name: string): Promise<string> {
  const path = join(dataDirectory, FOLDER, name);
  const known = (await readFile(path, "utf8").catch(orIfMissing(""))).trim();
  if (known !== "") {
    return known;
  }
  const content = randomUUID();
  await mkdir(join(dataDirectory, FOLDER), { recursive: true });
  await writeFile(`${path}.new`, `${content}\n`, { mode: 0o600, flush: true });
  await nodeFileSystem.rename(`${path}.new`, path);
  return content;
}
