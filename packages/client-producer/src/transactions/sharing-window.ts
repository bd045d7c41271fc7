// Limits the bytes that a client has in shared transactions at one time, as TCP's congestion window
// does. On a slow connection they would miss their time limit, and all be sent a second time.

import type { Clock } from "@millrace/runtime";
import { SHARED_COMMIT_TIMEOUT_MS, type SharedOutcome } from "./shared-commit.js";

const BYTES_MIN = 4 * 1024;
const BYTES_INITIAL = 32 * 1024;
const BYTES_MAX = 1024 * 1024;

export class SharingWindow {
  readonly #clock: Pick<Clock, "monotonicMs">;
  #sizeBytes = BYTES_INITIAL;
  #usedBytes = 0;

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  get freeBytes(): number {
    return this.#sizeBytes - this.#usedBytes;
  }

  /**
   * Returns the function to call when the commit has ended. A lone transaction takes no room, but
   * also shows what the connection can carry.
   */
  enter(bytes: number, isShared: boolean): (outcome: SharedOutcome) => void {
    const startMs = this.#clock.monotonicMs();
    const carriedBytes = this.#usedBytes + bytes;
    const takenBytes = isShared ? bytes : 0;
    this.#usedBytes += takenBytes;
    return (outcome) => {
      this.#usedBytes -= takenBytes;
      const isQuick = this.#clock.monotonicMs() - startMs < SHARED_COMMIT_TIMEOUT_MS / 2;
      if (outcome === "overdue") {
        this.#sizeBytes = Math.max(BYTES_MIN, Math.min(BYTES_INITIAL, this.#sizeBytes / 2));
      } else if (outcome === "settled" && isQuick) {
        this.#sizeBytes = Math.min(BYTES_MAX, Math.max(this.#sizeBytes, 2 * carriedBytes));
      }
    };
  }
}
