// The faults of the matrix, on the files of a real data directory.

import {
  cpSync,
  existsSync,
  lstatSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";

const BLOCK_BYTES = 4096;

/** A file or folder, and the same in an old copy of the data directory. */
interface Target {
  readonly path: string;
  readonly oldPath: string;
}

const rewrite =
  (change: (bytes: Buffer) => Buffer) =>
  ({ path }: Target): void => {
    if (lstatSync(path).isFile()) {
      writeFileSync(path, change(readFileSync(path)));
    }
  };

export function copyFiles(from: string, to: string): void {
  rmSync(to, { recursive: true, force: true });
  if (existsSync(from)) {
    cpSync(from, to, { recursive: true, filter: (path) => !lstatSync(path).isSocket() });
  }
}

export const faults = {
  flipped: rewrite((bytes) => {
    const at = Math.max(0, bytes.length - 5);
    return bytes.length === 0 ? bytes : bytes.fill((bytes[at] ?? 0) ^ 1, at, at + 1);
  }),
  zeroed: rewrite((bytes) => bytes.fill(0, 0, Math.min(BLOCK_BYTES, bytes.length))),
  truncated: rewrite((bytes) => bytes.subarray(0, Math.floor(bytes.length / 2))),
  deleted: ({ path }: Target): void => rmSync(path, { recursive: true }),
  old: ({ oldPath, path }: Target): void => copyFiles(oldPath, path),
} as const;

/** Each picks a file from a partition's sorted names. The empty name is the folder itself. */
export const partitionFiles: readonly ((names: readonly string[]) => string | undefined)[] = [
  (names) => names.find((name) => name.endsWith(".log")),
  ...[".log", ".index", ".timeindex", ".index-state", ".producer-state"].map(
    (ending) => (names: readonly string[]) => names.findLast((name) => name.endsWith(ending)),
  ),
  () => "leader-epoch-checkpoint",
  () => "partition.metadata",
  () => "",
];

const DIRECTORY_FILES = [
  "commit-journal-0",
  "recovery-point-offset-checkpoint",
  "replication-offset-checkpoint",
  "__cluster_metadata-0/00000000000000000000.log",
];

/** Returns the paths, relative to the data directory, of one file of each partition. */
export function filesOfPartitions(directory: string): string[] {
  const folders = readdirSync(directory).filter((name) => /^(?!__cluster).*-\d+$/.test(name));
  return folders
    .filter((folder) => lstatSync(join(directory, folder)).isDirectory())
    .flatMap((folder) => {
      const pick = partitionFiles[Number(folder.split("-").at(-1)) % partitionFiles.length];
      const name = pick?.(readdirSync(join(directory, folder)).sort());
      return name === undefined ? [] : [join(folder, name)];
    })
    .filter((path) => existsSync(join(directory, path)));
}

export const filesOfDirectory = (directory: string): string[] =>
  DIRECTORY_FILES.filter((path) => existsSync(join(directory, path)));
