// An object store in a directory: each object is a file, and its key is the file's path.

import { FileError, type FileErrorCode, joinPath } from "../file-system.js";
import {
  type ByteRange,
  checkKey,
  checkPrefix,
  type ObjectStore,
  ObjectStoreError,
  type ObjectStoreErrorCode,
  type StoredObject,
} from "../object-store.js";
import { randomUuid } from "../random.js";
import type { ServerRuntime } from "../runtime.js";
import { Mutex } from "../timing/mutex.js";

/** Holds the files that are being written. No key can name it. */
const INCOMING = ".incoming";
/** An incoming file of this age belongs to a process that has ended. */
const ABANDONED_MS = 86_400_000;

const codes: Partial<Record<FileErrorCode, ObjectStoreErrorCode>> = {
  NOT_FOUND: "NOT_FOUND",
  PERMISSION_DENIED: "ACCESS_DENIED",
  STORAGE_FULL: "STORAGE_FULL",
};

type DirectoryRuntime = Pick<ServerRuntime, "clock" | "fileSystem" | "random">;

function ignoreMissing(error: unknown): undefined {
  if (!(error instanceof FileError && error.code === "NOT_FOUND")) {
    throw error;
  }
}

export class DirectoryObjectStore implements ObjectStore {
  readonly #runtime: DirectoryRuntime;
  readonly #root: string;
  readonly #mutex = new Mutex();
  #isSwept = false;

  constructor(runtime: DirectoryRuntime, root: string) {
    this.#runtime = runtime;
    this.#root = root;
  }

  put(key: string, bytes: Uint8Array): Promise<void> {
    const { fileSystem, random } = this.#runtime;
    return this.#run(async () => {
      const folders = checkKey(key).split("/").slice(0, -1);
      const incoming = joinPath(this.#root, INCOMING, randomUuid(random));
      await this.#prepareIncoming();
      try {
        await this.#write(incoming, bytes);
        await fileSystem.createDirectory(joinPath(this.#root, ...folders));
        await fileSystem.rename(incoming, joinPath(this.#root, key));
      } catch (error) {
        // The sweep removes the file if this fails too.
        await fileSystem.removeFile(incoming).catch(() => undefined);
        throw error;
      }
      for (let depth = folders.length; depth >= 0; depth--) {
        await fileSystem.syncDirectory(joinPath(this.#root, ...folders.slice(0, depth)));
      }
    });
  }

  get(key: string, range?: ByteRange): Promise<Uint8Array> {
    return this.#run(async () => {
      const file = await this.#runtime.fileSystem.open(joinPath(this.#root, checkKey(key)), "read");
      try {
        const { position = 0, length = Number.POSITIVE_INFINITY } = range ?? {};
        const available = Math.max(0, Math.min(length, (await file.size()) - position));
        const bytes = range?.into?.subarray(0, available) ?? new Uint8Array(available);
        return bytes.subarray(0, await file.read(bytes, position));
      } finally {
        await file.close();
      }
    });
  }

  async *list(prefix: string): AsyncIterable<StoredObject> {
    const { fileSystem } = this.#runtime;
    const path = joinPath(this.#root, checkPrefix(prefix)).slice(0, -1);
    const entries = await this.#run(() => fileSystem.readDirectory(path).catch(ignoreMissing));
    for (const { kind, name } of entries ?? []) {
      const key = prefix + name;
      if (kind === "directory" && !name.startsWith(".")) {
        yield* this.list(`${key}/`);
      } else if (kind === "file") {
        const status = await this.#run(() =>
          fileSystem.status(joinPath(path, name)).catch(ignoreMissing),
        );
        yield* status === undefined ? [] : [{ key, sizeBytes: status.size }];
      }
    }
  }

  delete(key: string): Promise<void> {
    return this.#run(() =>
      this.#runtime.fileSystem.removeFile(joinPath(this.#root, checkKey(key))).catch(ignoreMissing),
    );
  }

  async #write(path: string, bytes: Uint8Array): Promise<void> {
    const file = await this.#runtime.fileSystem.open(path, "createNew");
    try {
      if (bytes.length > 0 && (await file.write([bytes], 0)) < bytes.length) {
        throw new FileError("STORAGE_FULL", path, `cannot write ${path}: the disk is full`);
      }
      await file.sync();
    } finally {
      await file.close();
    }
  }

  async #prepareIncoming(): Promise<void> {
    const { clock, fileSystem } = this.#runtime;
    const folder = joinPath(this.#root, INCOMING);
    await fileSystem.createDirectory(folder);
    for (const { name } of this.#isSwept ? [] : await fileSystem.readDirectory(folder)) {
      const status = await fileSystem.status(joinPath(folder, name)).catch(ignoreMissing);
      if (status !== undefined && status.modifiedMs < clock.nowMs() - ABANDONED_MS) {
        await fileSystem.removeFile(joinPath(folder, name)).catch(ignoreMissing);
      }
    }
    this.#isSwept = true;
  }

  /** Runs one request at a time, so that a hanging mount blocks only one of the I/O threads. */
  #run<T>(work: () => Promise<T>): Promise<T> {
    return this.#mutex.run(work).catch((cause: unknown) => {
      if (!(cause instanceof FileError)) {
        throw cause;
      }
      throw new ObjectStoreError(codes[cause.code] ?? "UNAVAILABLE", cause.message, { cause });
    });
  }
}
