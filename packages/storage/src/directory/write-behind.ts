// Lets rounds that go through the commit journal reach their log's own file later, many in one
// write (ADR 7). Such bytes are acknowledged before the file has taken them, so a full disk must
// not refuse them: they wait only while the disk has much room, and together fit into half of the
// reserve.

import type { FileHandle, Timer } from "@millrace/runtime";
import { YoungMap } from "@millrace/runtime";
import { isFileError, writeFully } from "../files/files.js";
import type { SmallIo } from "../files/small-io.js";
import type { DeferredWrite, DeferredWriter, WriteBehindFile } from "../files/write-behind-file.js";
import { SyncFailed } from "../files/write-faults.js";
import type { StorageFailure } from "../log-types.js";
import type { StorageRuntime } from "../storage-config.js";
import type { SpaceReserve } from "./space-reserve.js";

/** A file is written when this much waits for it. */
const FILE_BYTES_MAX = 32 * 1024;
/** Each write may begin one more block of the disk. */
const BLOCK_BYTES = 4 * 1024;
/** Below the second after which a released reserve is made again. */
const DELAY_MS_MAX = 500;
/** Files that are due within this time of each other are written together. */
const STEP_MS = 20;
/** The time between two checks of the free space. */
const ROOM_CHECK_MS = 500;
/** The disk has much room when this multiple of the limit is free. */
const FREE_TIMES = 1024;

export interface WriteBehindOptions {
  readonly runtime: Pick<StorageRuntime, "clock" | "fileSystem">;
  /** The data directory. */
  readonly path: string;
  readonly bytesMax: number;
  readonly io: SmallIo;
  readonly reserve: Pick<SpaceReserve, "heldBytes" | "useAll" | "drop">;
  readonly hasFailed: () => boolean;
  readonly fail: (failure: StorageFailure) => void;
}

export class WriteBehind implements DeferredWriter {
  readonly #options: WriteBehindOptions;
  /**
   * The time by which each file is written, earliest first. Writing all files at once would block
   * the event loop for milliseconds.
   */
  readonly #dueMs = new YoungMap<WriteBehindFile, number>();
  #dueTimer: Timer | undefined;
  /** The disk space that all deferred bytes may need. */
  #neededBytes = 0;
  /** True from a check that found much free space until the next check. */
  #hasMuchRoom = false;
  #wasAsked = false;
  #roomTimer: Timer | undefined;

  constructor(options: WriteBehindOptions) {
    this.#options = options;
  }

  /** Returns whether `defer` may be called in this step. */
  hasRoomFor(sizeBytes: number): boolean {
    const { bytesMax, reserve } = this.#options;
    if (bytesMax === 0) {
      return false;
    }
    this.#wasAsked = true;
    this.#roomTimer ??= this.#checkRoomAfter(0);
    const limit = Math.min(bytesMax, reserve.heldBytes / 2);
    return this.#hasMuchRoom && this.#neededBytes + sizeBytes + BLOCK_BYTES <= limit;
  }

  defer(file: WriteBehindFile, write: DeferredWrite): void {
    if (file.deferredBytes === 0) {
      const { clock } = this.#options.runtime;
      this.#neededBytes += BLOCK_BYTES;
      this.#dueMs.delete(file);
      this.#dueMs.set(file, clock.monotonicMs() + DELAY_MS_MAX);
      this.#dueTimer ??= clock.setTimer(DELAY_MS_MAX, () => this.#writeDue());
    }
    this.#neededBytes += write.sizeBytes;
    file.defer(write, this);
    if (file.deferredBytes >= FILE_BYTES_MAX) {
      void file.catchUp();
    }
  }

  write(file: FileHandle, deferred: DeferredWrite): Promise<void> | undefined {
    return this.#options.io
      .write(file, deferred.chunks, deferred.position)
      ?.catch((error: unknown) => this.#writeIntoReserve(file, deferred, error))
      .catch((cause: unknown) => {
        const reason = cause instanceof Error ? cause.message : String(cause);
        const message = `writing records from the commit journal failed: ${reason}`;
        this.#options.fail({ path: file.path, message, cause });
        throw new SyncFailed(cause);
      });
  }

  done({ sizeBytes }: DeferredWrite): void {
    this.#neededBytes -= sizeBytes + BLOCK_BYTES;
  }

  stop(): void {
    this.#roomTimer?.cancel();
    this.#roomTimer = undefined;
    this.#dueTimer?.cancel();
    this.#dueTimer = undefined;
    this.#hasMuchRoom = false;
  }

  /** All files are written at once, before another process takes the space. */
  async #writeIntoReserve(file: FileHandle, write: DeferredWrite, error: unknown): Promise<void> {
    if (!isFileError(error, "STORAGE_FULL")) {
      throw error;
    }
    const { reserve } = this.#options;
    await reserve.drop();
    this.#writeDueBy(Number.POSITIVE_INFINITY);
    await reserve.useAll(() => writeFully(file, write.chunks, write.position));
  }

  #writeDue(): void {
    const { clock } = this.#options.runtime;
    const nowMs = clock.monotonicMs();
    this.#writeDueBy(nowMs + STEP_MS);
    const [nextMs] = this.#dueMs.values();
    this.#dueTimer =
      nextMs === undefined ? undefined : clock.setTimer(nextMs - nowMs, () => this.#writeDue());
  }

  #writeDueBy(timeMs: number): void {
    for (const [file, dueMs] of this.#dueMs) {
      if (dueMs > timeMs) {
        return;
      }
      this.#dueMs.delete(file);
      if (!this.#options.hasFailed()) {
        void file.catchUp();
      }
    }
  }

  #checkRoomAfter(delayMs: number): Timer {
    return this.#options.runtime.clock.setTimer(delayMs, () => this.#checkRoom());
  }

  #checkRoom(): void {
    const { bytesMax, path, runtime } = this.#options;
    if (!this.#wasAsked) {
      this.#hasMuchRoom = false;
      this.#roomTimer = undefined;
      return;
    }
    this.#wasAsked = false;
    const timer = this.#checkRoomAfter(ROOM_CHECK_MS);
    this.#roomTimer = timer;
    void runtime.fileSystem
      .availableBytes(path)
      // Then every round writes its file itself, and reports what is wrong with the disk.
      .catch(() => 0)
      .then((freeBytes) => {
        this.#hasMuchRoom = this.#roomTimer === timer && freeBytes >= bytesMax * FREE_TIMES;
      });
  }
}
