// Decides when the controller's node begins a backup round. Pure.

import type { BackupRounds } from "@millrace/controller";
import type { Clock } from "@millrace/runtime";

/** A failed round is repeated after this time, or after the interval if that is shorter. */
const RETRY_MS = 30_000;

/** The last round that this node began. */
export interface LastRound {
  /** By the monotonic clock. */
  readonly atMs: number;
  /** The number of the newest request at its beginning. */
  readonly requested: number;
  /** The metadata has its outcome. */
  readonly isRecorded: boolean;
}

export function isRoundDue(
  { completeMs, problem, requested, served }: BackupRounds,
  last: LastRound,
  { clock, intervalMs }: { clock: Pick<Clock, "monotonicMs" | "nowMs">; intervalMs: number },
): boolean {
  const mayRepeat = clock.monotonicMs() - last.atMs >= Math.min(intervalMs, RETRY_MS);
  if (requested > served) {
    return requested > last.requested || mayRepeat;
  }
  if (!last.isRecorded || problem !== null) {
    return mayRepeat;
  }
  // A clock that was set back must not postpone the backup.
  return completeMs < 0 || Math.abs(clock.nowMs() - completeMs) >= intervalMs;
}
