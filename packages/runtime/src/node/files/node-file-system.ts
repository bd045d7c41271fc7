// Node's file system. Errors are FileErrors that name operation and path.

import * as fs from "node:fs";
import { dirname } from "node:path";
import { promisify } from "node:util";
import type {
  DirectoryEntry,
  FileHandle,
  FileStatus,
  FileSystem,
  OpenMode,
} from "../../file-system.js";
import { waitingForHeldFiles } from "../../files/held-files.js";
import { errnoOf, toFileError } from "../file-errors.js";
import { setTimeout } from "../real-time.js";
import { lockDirectory } from "./directory-lock.js";
import { closeDescriptor, NodeFile } from "./node-file.js";
import { startUpCalls } from "./start-up-calls.js";

const { constants, promises } = fs;

const flags: Readonly<Record<OpenMode, number>> = {
  read: constants.O_RDONLY,
  readWrite: constants.O_RDWR | constants.O_CREAT,
  createNew: constants.O_RDWR | constants.O_CREAT | constants.O_EXCL,
};

/** Owner reads and writes, the group reads: a log holds other people's data. */
const FILE_PERMISSIONS = 0o640;
const SECRET_PERMISSIONS = 0o600;
const DIRECTORY_PERMISSIONS = 0o750;

const kindOf = (entry: fs.Dirent | fs.Stats): DirectoryEntry["kind"] => {
  if (entry.isFile()) {
    return "file";
  }
  return entry.isDirectory() ? "directory" : "other";
};

async function attempt<Value>(
  operation: string,
  path: string,
  work: () => Promise<Value>,
): Promise<Value> {
  try {
    return await work();
  } catch (error) {
    throw toFileError(error, operation, path);
  }
}

// Yarn's Plug'n'Play replaces `promises.open`, and its handles cannot sync.
const [open, fsync] = [promisify(fs.open), promisify(fs.fsync)];

const openDescriptor = async (path: string, how: number, permissions?: number): Promise<number> =>
  startUpCalls()?.attempt(0, () => fs.openSync(path, how, permissions)) ??
  (await open(path, how, permissions));

async function syncDirectory(path: string): Promise<void> {
  if (process.platform === "win32") {
    // Windows cannot open a directory for syncing, and its file systems journal names by
    // themselves.
    await promises.stat(path);
    return;
  }
  const directory = await openDescriptor(path, constants.O_RDONLY | constants.O_DIRECTORY);
  try {
    await fsync(directory);
  } finally {
    await closeDescriptor(directory);
  }
}

/**
 * Creates the directory and those above it. Not Node's own recursion: where a parent refuses new
 * entries with ENOENT (procfs) that never ends, and on a read-only file system it reports ENOENT
 * instead of EROFS.
 */
async function createDirectory(path: string): Promise<void> {
  try {
    await makeDirectory(path);
  } catch (error) {
    const parent = dirname(path);
    if (errnoOf(error) !== "ENOENT" || parent === path) {
      throw error;
    }
    await createDirectory(parent);
    await makeDirectory(path);
  }
}

/** One directory; that it is there already is fine. */
async function makeDirectory(path: string): Promise<void> {
  try {
    await promises.mkdir(path, { mode: DIRECTORY_PERMISSIONS });
  } catch (error) {
    const isThere = errnoOf(error) === "EEXIST" && (await promises.stat(path)).isDirectory();
    if (!isThere) {
      throw error;
    }
  }
}

/**
 * Renames as POSIX does. Windows replaces no directory, not even an empty one, and refuses with the
 * error of a held file.
 */
async function rename(from: string, to: string): Promise<void> {
  try {
    await promises.rename(from, to);
  } catch (error) {
    const isRefused = process.platform === "win32" && errnoOf(error) === "EPERM";
    if (!isRefused || !(await areTwoDirectories(from, to))) {
      throw error;
    }
    // This fails unless the directory is empty.
    await promises.rmdir(to);
    await promises.rename(from, to);
  }
}

async function areTwoDirectories(...paths: [string, string]): Promise<boolean> {
  const [one, other] = await Promise.all(
    paths.map((path) => promises.lstat(path, { bigint: true }).catch(() => undefined)),
  );
  return one?.isDirectory() === true && other?.isDirectory() === true && one.ino !== other.ino;
}

async function statusOf(path: string): Promise<FileStatus> {
  const status = startUpCalls()?.attempt(0, () => fs.statSync(path)) ?? (await promises.stat(path));
  return { kind: kindOf(status), size: status.size, modifiedMs: status.mtimeMs };
}

const plainFileSystem: FileSystem = {
  async open(path, mode, options): Promise<FileHandle> {
    const permissions = options?.isSecret === true ? SECRET_PERMISSIONS : FILE_PERMISSIONS;
    const opening = () => openDescriptor(path, flags[mode], permissions);
    return new NodeFile(path, await attempt("open", path, opening));
  },
  readFile: (path) =>
    attempt("read", path, async () => {
      // A small result lies in Node's shared pool, so it is copied.
      const readNow = (): Uint8Array => new Uint8Array(fs.readFileSync(path));
      const content = startUpCalls()?.attempt(0, readNow) ?? (await promises.readFile(path));
      return new Uint8Array(content.buffer, content.byteOffset, content.length);
    }),
  status: (path) => attempt("stat", path, () => statusOf(path)),
  createDirectory: (path) => attempt("create directory", path, () => createDirectory(path)),
  readDirectory: (path) =>
    attempt("list", path, async () => {
      const options = { withFileTypes: true } as const;
      const entries =
        startUpCalls()?.attempt(0, () => fs.readdirSync(path, options)) ??
        (await promises.readdir(path, options));
      return entries.map((entry) => ({ name: entry.name, kind: kindOf(entry) }));
    }),
  rename: (from, to) => attempt(`rename (to ${to})`, from, () => rename(from, to)),
  removeFile: (path) => attempt("remove", path, () => promises.unlink(path)),
  removeDirectory: (path) =>
    attempt("remove directory", path, () => promises.rm(path, { recursive: true })),
  syncDirectory: (path) => attempt("sync directory", path, () => syncDirectory(path)),
  lockDirectory: (path) => attempt("lock", path, () => lockDirectory(path)),
  availableBytes: (path) =>
    attempt("stat file system of", path, async () => {
      const status = await promises.statfs(path);
      // Blocks are counted in `frsize`, which only recent versions of Node report.
      return status.bavail * ((status as { frsize?: number }).frsize || status.bsize);
    }),
};

/** Unlike the clock's timers, this one keeps the process alive, as a file operation does. */
const sleep = (delayMs: number): Promise<void> =>
  new Promise((resolve) => setTimeout(resolve, delayMs));

/** The process's file system. */
export const nodeFileSystem: FileSystem =
  process.platform === "win32" ? waitingForHeldFiles(plainFileSystem, sleep) : plainFileSystem;
