// The content of a data directory besides its logs: its identity, the lock and the offset
// checkpoints. Knows nothing about logs.

import { MillraceError } from "@millrace/protocol";
import { type DirectoryLock, type FileSystem, randomUuid, splitPath } from "@millrace/runtime";
import {
  emptyDirectory,
  exists,
  isFileError,
  readTextIfPresent,
  replaceFile,
} from "../files/files.js";
import {
  CLEANER_OFFSET_FILE,
  COMMITTED_OFFSET_FILE,
  DIRECTORY_METADATA_FILE,
  isDeletedDirectory,
  LOG_START_OFFSET_FILE,
  parsePartitionDirectory,
  RECOVERY_POINT_FILE,
} from "../files/segment-name.js";
import {
  base64ToUuid,
  decodeProperties,
  encodeOffsetCheckpoint,
  encodeProperties,
  type OffsetCheckpoint,
  uuidToBase64,
} from "../files/text-checkpoints.js";
import type { StorageRuntime } from "../storage-config.js";
import type { DirectoryIdentity, IdentifyDirectory } from "./directory-identity.js";
import { START_EMPTY } from "./remedies.js";

/** Versions of the layout that docs/internals/formats.md describes; both ends count. */
export interface FormatRange {
  readonly oldest: number;
  readonly newest: number;
}

/**
 * The format versions that this release reads. A new directory begins with the oldest version, and
 * a start keeps the version that it finds: so the release before this one can take the directory
 * back.
 */
const FORMATS: FormatRange = { oldest: 1, newest: 1 };

/** Absent: the node decides the metadata, too. */
const ROLES_PROPERTY = "millrace.roles";
const BROKER_ONLY = "broker";

const IDENTITY_REMEDY = `If you have a copy of this broker's ${DIRECTORY_METADATA_FILE}, put that one file back; it never changes. ${START_EMPTY}`;

export interface OpenDirectoryOptions {
  readonly runtime: StorageRuntime;
  readonly path: string;
  /** Checked against the directory's. Default: the directory's, and 0 for a new one. */
  readonly nodeId?: number | undefined;
  readonly clusterId?: string | undefined;
  readonly identify?: IdentifyDirectory | undefined;
  /** Default: what this Millrace reads. For tests that play another release. */
  readonly formats?: FormatRange;
}

export class DataDirectory implements DirectoryIdentity {
  readonly path: string;
  readonly clusterId: string;
  readonly nodeId: number;
  readonly directoryId: string;
  readonly isController: boolean;
  readonly #runtime: StorageRuntime;
  readonly #lock: DirectoryLock;

  private constructor(
    options: OpenDirectoryOptions,
    lock: DirectoryLock,
    identity: DirectoryIdentity,
  ) {
    this.path = options.path;
    this.clusterId = identity.clusterId;
    this.nodeId = identity.nodeId;
    this.directoryId = identity.directoryId;
    this.isController = identity.isController;
    this.#runtime = options.runtime;
    this.#lock = lock;
  }

  /**
   * Creates the directory if need be, locks it and checks whose it is.
   * @throws MillraceError `KAFKA_STORAGE_ERROR` (in use, unwritable, damaged, another node's),
   *   `INCONSISTENT_CLUSTER_ID`, `UNSUPPORTED_VERSION` (a format that this release does not read).
   */
  static async open(options: OpenDirectoryOptions): Promise<DataDirectory> {
    const { path, runtime } = options;
    const lock = await lockDirectory(options);
    try {
      const text = await readIdentity(runtime.fileSystem, path);
      const identity =
        text === undefined ? await initialize(options) : checkIdentity(options, text);
      return new DataDirectory(options, lock, identity);
    } catch (error) {
      await lock.release();
      throw error;
    }
  }

  async storeCleanerOffsets(offsets: OffsetCheckpoint): Promise<void> {
    await this.#replace(CLEANER_OFFSET_FILE, encodeOffsetCheckpoint(offsets));
  }

  async storeCommittedOffsets(offsets: OffsetCheckpoint): Promise<void> {
    await this.#replace(COMMITTED_OFFSET_FILE, encodeOffsetCheckpoint(offsets));
  }

  async storeRecoveryPoints(offsets: OffsetCheckpoint): Promise<void> {
    await this.#replace(RECOVERY_POINT_FILE, encodeOffsetCheckpoint(offsets));
  }

  async storeLogStartOffsets(offsets: OffsetCheckpoint): Promise<void> {
    await this.#replace(LOG_START_OFFSET_FILE, encodeOffsetCheckpoint(offsets));
  }

  /** Durable when it resolves; may be repeated when it did not. */
  async renameEntry(from: string, to: string): Promise<void> {
    const { fileSystem } = this.#runtime;
    const isDone =
      !(await exists(fileSystem, `${this.path}/${from}`)) &&
      (await exists(fileSystem, `${this.path}/${to}`));
    if (!isDone) {
      await fileSystem.rename(`${this.path}/${from}`, `${this.path}/${to}`);
    }
    await this.#runtime.fileSystem.syncDirectory(this.path);
  }

  /**
   * Frees the space of partitions whose deletion was promised before. Returns their directories:
   * they have to stay until no checkpoint names the partitions.
   */
  async emptyDeleted(): Promise<readonly string[]> {
    const { fileSystem } = this.#runtime;
    const paths = (await fileSystem.readDirectory(this.path))
      .filter(({ name, kind }) => kind === "directory" && isDeletedDirectory(name))
      .map(({ name }) => `${this.path}/${name}`);
    for (const path of paths) {
      await emptyDirectory(fileSystem, path);
    }
    return paths;
  }

  /** Names of the partitions' directories, in order. Others are left alone. */
  async partitionDirectories(): Promise<string[]> {
    const entries = await this.#runtime.fileSystem.readDirectory(this.path);
    return entries
      .filter(({ name, kind }) => kind === "directory" && parsePartitionDirectory(name))
      .map(({ name }) => name)
      .sort();
  }

  async release(): Promise<void> {
    await this.#lock.release();
  }

  async #replace(name: string, content: string): Promise<void> {
    await replaceFile(this.#runtime.fileSystem, { directory: this.path, name, content });
  }
}

async function lockDirectory(options: OpenDirectoryOptions): Promise<DirectoryLock> {
  const { fileSystem } = options.runtime;
  try {
    await fileSystem.createDirectory(options.path);
    return await fileSystem.lockDirectory(options.path);
  } catch (error) {
    const isLocked = isFileError(error, "LOCKED");
    const message = isLocked
      ? `the data directory ${options.path} is in use by another broker`
      : `the data directory ${options.path} cannot be used: ${error instanceof Error ? error.message : String(error)}`;
    throw unusable(message, error);
  }
}

/** Another start would fail the same way, so an operator must act. */
function unusable(message: string, cause?: unknown): MillraceError {
  return new MillraceError("KAFKA_STORAGE_ERROR", message, { cause, retriable: false });
}

async function readIdentity(
  fileSystem: FileSystem,
  directory: string,
): Promise<string | undefined> {
  const path = `${directory}/${DIRECTORY_METADATA_FILE}`;
  return await readTextIfPresent(fileSystem, path, (cause) => {
    throw unusable(`the disk cannot read ${path}. ${IDENTITY_REMEDY}`, cause);
  });
}

async function initialize(options: OpenDirectoryOptions): Promise<DirectoryIdentity> {
  const { path, nodeId = 0, runtime } = options;
  const entries = await runtime.fileSystem.readDirectory(path);
  if (entries.some(({ name, kind }) => kind === "directory" && parsePartitionDirectory(name))) {
    throw unusable(
      `the data directory ${path} holds partitions but no ${DIRECTORY_METADATA_FILE}: it is not known whose they are. ${IDENTITY_REMEDY}`,
    );
  }
  await syncAncestors(options);
  const clusterId = options.clusterId ?? uuidToBase64(randomUuid(runtime.random));
  const directoryId = randomUuid(runtime.random);
  const identity = {
    clusterId,
    nodeId,
    isController: true,
    ...(await options.identify?.(directoryId)),
    directoryId,
  };
  const properties = new Map([
    ["version", "1"],
    ["millrace.format.version", String((options.formats ?? FORMATS).oldest)],
    ["cluster.id", identity.clusterId],
    ["node.id", String(identity.nodeId)],
    ["directory.id", uuidToBase64(identity.directoryId)],
  ]);
  if (!identity.isController) {
    properties.set(ROLES_PROPERTY, BROKER_ONLY);
  }
  await replaceFile(runtime.fileSystem, {
    directory: path,
    name: DIRECTORY_METADATA_FILE,
    content: encodeProperties(properties),
  });
  return identity;
}

/** The directory, and any above it, may have been created just now: their names must be durable. */
async function syncAncestors(options: OpenDirectoryOptions): Promise<void> {
  const { fileSystem } = options.runtime;
  let ancestor = options.path;
  while (splitPath(ancestor).parent !== ancestor) {
    ancestor = splitPath(ancestor).parent;
    try {
      await fileSystem.syncDirectory(ancestor);
    } catch (error) {
      // A directory that may not be opened was there before: what is below it is not ours to sync.
      if (!isFileError(error, "PERMISSION_DENIED")) {
        throw error;
      }
    }
  }
}

/**
 * Checks the format without opening the directory. A missing or damaged identity passes.
 * @throws MillraceError `UNSUPPORTED_VERSION`
 */
export async function assertKnownFormat(fileSystem: FileSystem, path: string): Promise<void> {
  const text = await readIdentity(fileSystem, path);
  assertFormat({ path }, Number(decodeProperties(text ?? "")?.get("millrace.format.version")));
}

function assertFormat(
  { path, formats = FORMATS }: Pick<OpenDirectoryOptions, "path" | "formats">,
  version: number,
): void {
  const { oldest, newest } = formats;
  if (version > newest) {
    throw new MillraceError(
      "UNSUPPORTED_VERSION",
      `the data directory ${path} was written by a newer Millrace (format ${version}, this one knows ${newest})`,
    );
  }
  if (version >= 1 && version < oldest) {
    throw new MillraceError(
      "UNSUPPORTED_VERSION",
      `the data directory ${path} has format ${version}, and this Millrace reads ${oldest} to ${newest}: start a release in between first`,
    );
  }
}

function checkIdentity(options: OpenDirectoryOptions, text: string): DirectoryIdentity {
  const { path } = options;
  const properties = decodeProperties(text);
  if (properties === undefined) {
    throw unusable(
      `${path}/${DIRECTORY_METADATA_FILE} is damaged: it does not have its checksum. If you changed it yourself, remove the line millrace.crc32c. ${IDENTITY_REMEDY}`,
    );
  }
  const clusterId = properties.get("cluster.id");
  const nodeId = Number(properties.get("node.id") ?? Number.NaN);
  const directoryId = properties.get("directory.id");
  const version = Number(properties.get("millrace.format.version") ?? Number.NaN);
  assertFormat(options, version);
  const isWhole =
    clusterId !== undefined &&
    Number.isSafeInteger(nodeId) &&
    version >= 1 &&
    directoryId !== undefined &&
    /^[A-Za-z0-9_-]{22}$/.test(directoryId);
  if (!isWhole) {
    throw unusable(
      `${path}/${DIRECTORY_METADATA_FILE} is damaged or not Millrace's. ${IDENTITY_REMEDY}`,
    );
  }
  if (options.nodeId !== undefined && nodeId !== options.nodeId) {
    throw unusable(
      `the data directory ${path} belongs to node ${nodeId}, this is node ${options.nodeId}`,
    );
  }
  if (options.clusterId !== undefined && clusterId !== options.clusterId) {
    throw new MillraceError(
      "INCONSISTENT_CLUSTER_ID",
      `the data directory ${path} belongs to cluster ${clusterId}, not ${options.clusterId}`,
    );
  }
  const isController = properties.get(ROLES_PROPERTY) !== BROKER_ONLY;
  return { clusterId, nodeId, directoryId: base64ToUuid(directoryId), isController };
}
