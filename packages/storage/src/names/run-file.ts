// Reads the pages of a run's file, and verifies each. The file is open only while it is in use, so
// thousands of runs need few handles.

import { reasonOf } from "@millrace/protocol";
import type { Compute, FileHandle, FileSystem } from "@millrace/runtime";
import { isFileError, readFully } from "../files/files.js";
import { decodeRunHeader, isPageWhole, PAGE_BYTES, type RunHeader } from "./run-format.js";

/** Beyond this many open files, a file is closed as soon as its last reader leaves. */
const OPEN_FILES_MAX = 64;

export interface RunFiles {
  readonly runtime: { readonly fileSystem: FileSystem; readonly compute: Compute };
  readonly openFiles: Set<RunFile>;
  /** A lower bound than the usual one, for a process with few files. */
  readonly openFilesMax?: number | undefined;
}

/** The file cannot be trusted, so its range must be indexed again. */
export class RunDamage extends Error {
  override readonly name = "RunDamage";
  readonly path: string;

  constructor(path: string, problem: string) {
    super(problem);
    this.path = path;
  }
}

/** A lack of handles says nothing about the file. */
const asDamage = (path: string, error: unknown): unknown =>
  isFileError(error, "TOO_MANY_OPEN_FILES") ? error : new RunDamage(path, reasonOf(error));

/** Resolves to undefined for a file that is no run of this version. */
export async function readRunHeader(
  { compute, fileSystem }: RunFiles["runtime"],
  path: string,
): Promise<RunHeader | undefined> {
  try {
    const file = await fileSystem.open(path, "read");
    const page = await readFully(file, 0, PAGE_BYTES).finally(() => file.close());
    return page && decodeRunHeader(page, compute);
  } catch (error) {
    if (asDamage(path, error) instanceof RunDamage) {
      return undefined;
    }
    throw error;
  }
}

export class RunFile {
  readonly path: string;
  readonly #files: RunFiles;
  readonly #salt: number;
  #handle: Promise<FileHandle> | undefined;
  #closed: Promise<unknown> = Promise.resolve();
  #readers = 0;
  #isEnded = false;
  readonly #waitingForIdle: (() => void)[] = [];

  constructor(files: RunFiles, path: string, salt: number) {
    this.path = path;
    this.#files = files;
    this.#salt = salt;
  }

  /** Every `read` lies between `enter` and `leave`. */
  enter(): void {
    this.#readers++;
  }

  leave(): void {
    if (--this.#readers > 0) {
      return;
    }
    for (const resume of this.#waitingForIdle.splice(0)) {
      resume();
    }
    const { openFiles, openFilesMax = OPEN_FILES_MAX } = this.#files;
    if (openFiles.size > Math.min(openFilesMax, OPEN_FILES_MAX)) {
      this.closeIfIdle();
    }
  }

  /**
   * Fills `target` with the pages from number `first` on, and returns a view of each.
   * @throws RunDamage
   */
  async read(first: number, target: Uint8Array): Promise<Uint8Array[]> {
    if (this.#isEnded) {
      throw new RunDamage(this.path, "the run is no longer part of its index");
    }
    let length: number;
    try {
      this.#handle ??= this.#open();
      length = await (await this.#handle).read(target, first * PAGE_BYTES, {
        mayBlock: target.length === PAGE_BYTES,
      });
    } catch (error) {
      throw asDamage(this.path, error);
    }
    const pages: Uint8Array[] = [];
    for (let end = PAGE_BYTES; end <= target.length; end += PAGE_BYTES) {
      const page = target.subarray(end - PAGE_BYTES, end);
      const number = first + pages.length;
      if (end > length || !isPageWhole(page, this.#salt + number, this.#files.runtime.compute)) {
        throw new RunDamage(this.path, `page ${number} is missing or damaged`);
      }
      pages.push(page);
    }
    return pages;
  }

  closeIfIdle(): void {
    const handle = this.#handle;
    if (this.#readers === 0 && handle !== undefined) {
      this.#handle = undefined;
      this.#files.openFiles.delete(this);
      // Nothing was written, so a failed close loses nothing.
      this.#closed = this.#closed.then(async () => (await handle).close()).catch(() => undefined);
    }
  }

  /** Waits for the last reader, and refuses later ones. */
  async close(): Promise<void> {
    while (this.#readers > 0) {
      await new Promise<void>((resolve) => this.#waitingForIdle.push(resolve));
    }
    this.#isEnded = true;
    this.closeIfIdle();
    await this.#closed;
  }

  async #open(): Promise<FileHandle> {
    const { openFiles, runtime } = this.#files;
    try {
      const handle = await runtime.fileSystem.open(this.path, "read");
      openFiles.add(this);
      return handle;
    } catch (error) {
      this.#handle = undefined;
      throw error;
    }
  }
}
