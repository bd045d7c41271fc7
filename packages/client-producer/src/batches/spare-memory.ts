// How much memory of finished batches a producer keeps for the next ones. Under load, batches end in
// bursts as large as the buffer, and each byte that is dropped then must be allocated again.

import type { Clock, Timer } from "@millrace/runtime";
import type { BatchBuffers } from "./batch-buffers.js";

/** This part of `bufferBytes` may always be kept beside the records. */
const KEPT_SHARE = 0.25;
/** A busy producer keeps up to this part, as far as records leave it free. More would raise the peak. */
export const BUSY_KEPT_SHARE = 0.5;
/** Memory beyond that share is dropped when no batch has needed it for this long. */
const IDLE_MS = 1_000;

export interface SpareMemoryOptions {
  readonly buffers: BatchBuffers;
  readonly space: { readonly capacityBytes: number; readonly usedBytes: number };
  readonly clock: Pick<Clock, "setTimer">;
}

export class SpareMemory {
  readonly #options: SpareMemoryOptions;
  readonly #idleBytes: number;
  #isClosed = false;
  #timer: Timer | undefined;

  constructor(options: SpareMemoryOptions) {
    this.#options = options;
    this.#idleBytes = options.space.capacityBytes * KEPT_SHARE;
  }

  /** Call it when a batch has given its memory back. */
  batchEnded(): void {
    const { buffers, clock, space } = this.#options;
    if (this.#isClosed) {
      buffers.shrinkTo(0);
    } else if (buffers.keptBytes > this.#idleBytes) {
      buffers.shrinkTo(this.#idleBytes + Math.max(0, space.capacityBytes - space.usedBytes));
      this.#timer ??= clock.setTimer(IDLE_MS, this.#dropUnused);
    }
  }

  close(): void {
    this.#timer?.cancel();
    this.#isClosed = true;
    this.batchEnded();
  }

  readonly #dropUnused = (): void => {
    this.#timer = undefined;
    this.#options.buffers.dropUnusedDownTo(this.#idleBytes);
    this.batchEnded();
  };
}
