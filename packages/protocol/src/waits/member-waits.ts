// Sets a member's stated waits against what its coordinator knows. Pure.

import { STUCK_AFTER_MS, type Wait } from "./verdict.js";

/** The coordinator's view of a partition with unprocessed records. */
export interface Standing {
  /** For how long the committed offset has stayed the same. */
  readonly standingMs: number;
  /** For how long the first of the records has waited there. */
  readonly waitedMs: number;
}

/**
 * Returns the waits as they stand now. A member notices most waits only at a heartbeat, and does not
 * know whether a partition that it does not fetch has records, so the commit bounds their length.
 * @param ageMs the age of the heartbeat. The waits of a member that has fallen silent count no more.
 */
export function currentWaits<Stated extends Wait>(
  waits: readonly Stated[],
  ageMs: number,
  { standingMs, waitedMs }: Standing,
): Stated[] {
  return (ageMs < STUCK_AFTER_MS ? waits : []).map((wait) => {
    const hasRecords = wait.reason === "retrying" || wait.reason === "uncommitted";
    const forMs = Math.min(wait.forMs + ageMs, hasRecords ? standingMs : waitedMs);
    // A handler may have returned since, and the offset can move while it runs.
    return wait.reason === "handling" ? wait : { ...wait, forMs };
  });
}
