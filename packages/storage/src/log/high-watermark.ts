// A log's high watermark: the offset below which all in-sync replicas have its records. The log's
// owner sets it, and the checkpoints keep it for the next start.

import type { LogState } from "../state/log-state.js";

export class HighWatermark {
  readonly #log: LogState;

  constructor(log: LogState) {
    this.#log = log;
  }

  /**
   * Everything below is committed. As with the other offsets of a log, a truncation lowers it, and stores that
   * first.
   */
  get offset(): number {
    const { committedOffset, offsets } = this.#log;
    return Math.max(offsets.start, Math.min(committedOffset, offsets.flushed));
  }

  /** Stored within seconds. */
  moveTo(offset: number): void {
    if (offset !== this.#log.committedOffset) {
      this.#log.committedOffset = offset;
      this.#log.services.countWritten(0);
    }
  }
}
