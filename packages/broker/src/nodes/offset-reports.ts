// An old copy of a disk is recognized by its shorter metadata log. That log grows only when the
// metadata changes, so a broker that stores records asks the controller to note its offset.

import type { Offset } from "@millrace/protocol";
import type { Clock } from "@millrace/runtime";

const CHECK_INTERVAL_MS = 50_000;
/** The first report lengthens the log, and the second says that this disk has the longer log. */
const REPORTS_PER_CHECK = 2;

export class OffsetReports {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #storedRecords: () => number;
  #checkedAtMs: number;
  #checkedRecords: number;
  #reportsLeft = 0;
  #reportedOffset: Offset = -1;

  /** @param storedRecords returns a number that changes when the broker stores records */
  constructor(clock: Pick<Clock, "monotonicMs">, storedRecords: () => number) {
    this.#clock = clock;
    this.#storedRecords = storedRecords;
    this.#checkedAtMs = clock.monotonicMs();
    this.#checkedRecords = storedRecords();
  }

  /** Whether a heartbeat with this offset should ask the controller to store it. An idle broker never does. */
  isDue(metadataOffset: Offset): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#checkedAtMs >= CHECK_INTERVAL_MS) {
      const records = this.#storedRecords();
      this.#reportsLeft = records === this.#checkedRecords ? this.#reportsLeft : REPORTS_PER_CHECK;
      this.#checkedAtMs = nowMs;
      this.#checkedRecords = records;
    }
    return this.#reportsLeft > 0 && metadataOffset > this.#reportedOffset;
  }

  /** The controller has answered a heartbeat that asked for that. */
  reported(metadataOffset: Offset): void {
    if (metadataOffset > this.#reportedOffset) {
      this.#reportedOffset = metadataOffset;
      this.#reportsLeft -= 1;
    }
  }
}
