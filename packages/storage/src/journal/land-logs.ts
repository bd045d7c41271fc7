// Syncs the logs of a journal file that is to be reused. Their unsynced bytes add up to the file's
// size, and the disk serves the journal's own syncs behind them. So the logs go one at a time, with
// rests, as long as that keeps ahead of the filling of the other file.

import type { Clock } from "@millrace/runtime";
import { forEachBounded } from "../files/for-each-bounded.js";

/** A rest lasts this many times as long as the sync before it. */
const REST_TIMES = 8;
const REST_MS_MAX = 50;
/** The used shares of the other file at which the first and the last log are due. */
const FIRST_DUE = 1 / 16;
const LAST_DUE = 1 / 2;

export interface LandOptions {
  readonly clock: Pick<Clock, "monotonicMs" | "sleep">;
  /** The number of concurrent syncs once the logs are overdue. */
  readonly atOnceMax: number;
  /** Returns the used share of the journal's other file, from 0 to 1. */
  readonly pressure: () => number;
}

/** Rejects with the first fault. */
export async function landLogs(
  logs: readonly { land(): Promise<void> }[],
  { clock, atOnceMax, pressure }: LandOptions,
): Promise<void> {
  for (const [index, log] of logs.entries()) {
    const dueAt = FIRST_DUE + ((LAST_DUE - FIRST_DUE) * index) / logs.length;
    if (pressure() >= dueAt) {
      await forEachBounded(logs.slice(index), atOnceMax, (overdue) => overdue.land());
      return;
    }
    const startedMs = clock.monotonicMs();
    await log.land();
    if (pressure() < dueAt - FIRST_DUE / 2) {
      await clock.sleep(Math.min((clock.monotonicMs() - startedMs) * REST_TIMES, REST_MS_MAX));
    }
  }
}
