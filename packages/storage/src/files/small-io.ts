// Small writes and syncs happen in the event loop, which is cheaper than a trip through the pool of
// threads: that wakes two of them. But a system whose memory is full of bytes for the disk holds
// back who writes, up to 200 ms at a time on Linux, and a disk takes as long for a sync as it
// likes. Meanwhile the broker would look dead. So after a call that blocked, the pool does all of
// its kind for a while: the longer the call took, the longer. And a sync is tried only when the
// last one was quick.

import type { Clock, FileHandle } from "@millrace/runtime";
import { assertWhole } from "./files.js";

const BLOCKED_BY_WRITE_MS = 5;
const BLOCKED_BY_SYNC_MS = 1;
/**
 * The pool takes over for this multiple of the blocked time, so that probing costs the event loop
 * at most a hundredth of its time.
 */
const POOL_TIMES = 100;
const POOL_MS_MAX = 5_000;
/** Load delays single syncs. A disk is slow when this many in a row are. */
const SLOW_DISK_SYNCS = 500;

type Monotonic = Pick<Clock, "monotonicMs">;

export class SmallIo {
  readonly #clock: Monotonic;
  readonly #bytesMax: number;
  #poolWritesUntilMs = Number.NEGATIVE_INFINITY;
  #poolSyncsUntilMs = Number.NEGATIVE_INFINITY;
  /** The syncs since the last quick one. */
  #slowSyncs = SLOW_DISK_SYNCS;

  /** @param bytesMax more than that always goes through the pool */
  constructor(clock: Monotonic, bytesMax: number) {
    this.#clock = clock;
    this.#bytesMax = bytesMax;
  }

  /** Whether the disk can sync within a millisecond. */
  get isDiskQuick(): boolean {
    return this.#slowSyncs < SLOW_DISK_SYNCS;
  }

  /**
   * Writes every byte, whatever the size.
   * @throws FileError; `STORAGE_FULL` also when only a part was written
   */
  async write(file: FileHandle, chunks: readonly Uint8Array[], position: number): Promise<void> {
    const sizeBytes = chunks.reduce((sum, chunk) => sum + chunk.length, 0);
    const startedMs = this.#clock.monotonicMs();
    if (sizeBytes > this.#bytesMax || startedMs < this.#poolWritesUntilMs) {
      assertWhole(file, sizeBytes, await file.write(chunks, position));
      return;
    }
    const written = file.writeSync(chunks, position);
    const endedMs = this.#clock.monotonicMs();
    if (endedMs - startedMs >= BLOCKED_BY_WRITE_MS) {
      this.#poolWritesUntilMs = poolUntil(startedMs, endedMs);
    }
    assertWhole(file, sizeBytes, written);
  }

  /** Syncs a file that has `sizeBytes` of new data. @throws FileError */
  async sync(file: FileHandle, sizeBytes: number): Promise<void> {
    const startedMs = this.#clock.monotonicMs();
    const mayBlock =
      this.#slowSyncs === 0 && sizeBytes <= this.#bytesMax && startedMs >= this.#poolSyncsUntilMs;
    await file.sync({ mayBlock });
    const endedMs = this.#clock.monotonicMs();
    this.#slowSyncs = endedMs - startedMs < BLOCKED_BY_SYNC_MS ? 0 : this.#slowSyncs + 1;
    if (mayBlock && this.#slowSyncs > 0) {
      this.#poolSyncsUntilMs = poolUntil(startedMs, endedMs);
    }
  }
}

const poolUntil = (startedMs: number, endedMs: number): number =>
  endedMs + Math.min((endedMs - startedMs) * POOL_TIMES, POOL_MS_MAX);
