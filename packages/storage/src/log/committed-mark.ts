// A log's high watermark: the offset below which all in-sync replicas have its records. The log's
// owner sets it, and the checkpoints keep it for the next start.

import type { LogState } from "../state/log-state.js";

export class CommittedMark {
  readonly #log: LogState;

  constructor(log: LogState) {
    this.#log = log;
  }

  /**
   * Everything below is committed. As with all marks, a truncation lowers it, and stores that
   * first.
   */
  get offset(): number {
    const { committedOffset, marks } = this.#log;
    return Math.max(marks.start, Math.min(committedOffset, marks.flushed));
  }

  /** Stored within seconds. */
  moveTo(offset: number): void {
    if (offset !== this.#log.committedOffset) {
      this.#log.committedOffset = offset;
      this.#log.services.countWritten(0);
    }
  }
}
