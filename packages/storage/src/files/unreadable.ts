// Blocks that a disk cannot read. A bad sector gives such an error, and so does corruption on ZFS
// and btrfs. They count as damaged, so that one set of rules covers both.

import { FileError, type FileHandle, type FileSystem } from "@millrace/runtime";

const ATTEMPTS = 3;
const BLOCK_BYTES = 4096;
/** Not zero, because zeros look like a write that was interrupted. */
const FILLER = 0xa5;

/** Ends the reason of a quarantine. A start recognizes it, and tries the file again. */
export const UNREADABLE_PROBLEM =
  "the disk cannot read it. An in-sync replica refills this one. Without one, check the disk and restart the broker, or give up the unreadable records with `millrace log repair`";

/** `IO_ERROR` also covers a wrong path, and a network volume that is away. */
export function isUnreadable(error: unknown): error is FileError {
  return (
    error instanceof FileError &&
    error.code === "IO_ERROR" &&
    ["EIO", "EBADMSG"].includes(Object(error.cause).code ?? "EIO")
  );
}

/** Repeats a read that fails, and returns the result of `instead` if the error lasts. */
export async function unlessUnreadable<T>(
  read: () => Promise<T> | T,
  instead: (error: FileError) => Promise<T> | T,
): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await read();
    } catch (error) {
      if (!isUnreadable(error)) {
        throw error;
      }
      if (attempt === ATTEMPTS) {
        return await instead(error);
      }
    }
  }
}

/** Returns a copy of the object with other members. */
const overriding = <T extends object>(target: T, members: Partial<T>): T =>
  new Proxy(target, {
    get(_, name) {
      const member = members[name as keyof T] ?? Reflect.get(target, name);
      return typeof member === "function" ? member.bind(target) : member;
    },
  });

/** Reads files around their unreadable blocks, which appear as bytes that fail every check. */
export class Salvage {
  readonly fileSystem: FileSystem;
  /** The first unreadable block. */
  found: { readonly path: string; readonly position: number } | undefined;
  /** By path. A disk can take many seconds for each attempt. */
  readonly #badBlocks = new Map<string, Set<number>>();
  readonly #isWanted: () => boolean;

  /** @param isWanted while it returns false, reads fail as they do without this class */
  constructor(fileSystem: FileSystem, isWanted: () => boolean = () => true) {
    this.#isWanted = isWanted;
    this.fileSystem = overriding(fileSystem, {
      open: async (...args) => {
        const file = await fileSystem.open(...args);
        return overriding(file, {
          read: (target, position, options) =>
            file.read(target, position, options).catch((error: unknown) => {
              if (!isUnreadable(error) || !this.#isWanted()) {
                throw error;
              }
              return this.#readBlocks(file, target, position);
            }),
        });
      },
    });
  }

  async #readBlocks(file: FileHandle, target: Uint8Array, position: number): Promise<number> {
    const { path } = file;
    const end = Math.max(position, Math.min(position + target.length, await file.size()));
    const bad = this.#badBlocks.getOrInsertComputed(path, () => new Set());
    for (let from = position; from < end;) {
      const block = from - (from % BLOCK_BYTES);
      const part = target.subarray(from - position, Math.min(end, block + BLOCK_BYTES) - position);
      const read = (): Promise<number> => file.read(part, from);
      if (bad.has(block) || (await unlessUnreadable(read, () => -1)) < 0) {
        part.fill(FILLER);
        bad.add(block);
        this.found ??= { path, position: block };
      }
      from += part.length;
    }
    return end - position;
  }
}

/** Returns the runtime for a tool that reads damaged files. */
export const salvaging = <Runtime extends { readonly fileSystem: FileSystem }>(
  runtime: Runtime,
): Runtime => ({ ...runtime, fileSystem: new Salvage(runtime.fileSystem).fileSystem });
