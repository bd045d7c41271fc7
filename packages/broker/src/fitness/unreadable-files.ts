// The files in which a read has failed. Each is read again until that works or the file is gone, and
// meanwhile the log and health name it. One damaged file is a fault of its partition only. Unreadable
// files in several partitions are a fault of the disk, even if a new file reads well from the cache.

import type { StallMonitor } from "@millrace/runtime";
import { type Clock, FileError, type FileSystem, splitPath } from "@millrace/runtime";
import type { ReadRange } from "./disk-watch.js";

const FILES_MAX = 16;
const FAILING_DIRECTORIES_MIN = 2;
const RETRY_MS = 4_000;

interface Suspect extends ReadRange {
  /** The error of the latest repeated read; undefined before the first. */
  error?: FileError;
  readonly sinceMs: number;
}

export interface UnreadableFilesOptions {
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly fileSystem: FileSystem;
  readonly stalls: StallMonitor;
  /** Receives a file that stays unreadable, although the rest of the disk works. Must not reject. */
  readonly onDamaged: (error: FileError, position: number, lastedMs: number) => Promise<void>;
}

export class UnreadableFiles {
  readonly #options: UnreadableFilesOptions;
  readonly #suspects = new Map<string, Suspect>();
  /** Infinite while the files are being read. */
  #dueAtMs = 0;

  constructor(options: UnreadableFilesOptions) {
    this.#options = options;
  }

  /** One of the errors, if they make the whole disk a failing one. */
  get diskFailure(): FileError | undefined {
    const errors = [...this.#suspects.values()].flatMap(({ error }) => error ?? []);
    const directories = new Set(errors.map(({ path }) => splitPath(path).parent));
    return directories.size >= FAILING_DIRECTORIES_MIN ? errors[0] : undefined;
  }

  /** Returns false if the file is known already. */
  add(path: string, range: ReadRange): boolean {
    const isNew = !this.#suspects.has(path);
    if (isNew && this.#suspects.size < FILES_MAX) {
      this.#suspects.set(path, { ...range, sinceMs: this.#options.clock.monotonicMs() });
    }
    return isNew;
  }

  /** Repeats the failed reads if that is due. */
  check(isDiskTrusted: boolean): void {
    if (this.#suspects.size > 0 && this.#options.clock.monotonicMs() >= this.#dueAtMs) {
      void this.#readAll(isDiskTrusted);
    }
  }

  /** Never rejects. */
  async #readAll(isDiskTrusted: boolean): Promise<void> {
    const { clock, onDamaged, stalls } = this.#options;
    this.#dueAtMs = Number.POSITIVE_INFINITY;
    for (const [path, suspect] of [...this.#suspects]) {
      const work = { operation: "reading a file", subject: path };
      const error: unknown = await this.#read(path, suspect).catch((thrown: unknown) => thrown);
      if (error instanceof FileError && error.code === "IO_ERROR") {
        if (suspect.error !== undefined && isDiskTrusted && this.diskFailure === undefined) {
          await onDamaged(error, suspect.position, clock.monotonicMs() - suspect.sinceMs);
        }
        suspect.error = error;
        stalls.retrying(work, error);
      } else {
        this.#suspects.delete(path);
        stalls.resolved(work);
      }
    }
    this.#dueAtMs = clock.monotonicMs() + RETRY_MS;
  }

  async #read(path: string, { length, position }: ReadRange): Promise<void> {
    const file = await this.#options.fileSystem.open(path, "read");
    try {
      await file.read(new Uint8Array(length), position);
    } finally {
      await file.close();
    }
  }
}
