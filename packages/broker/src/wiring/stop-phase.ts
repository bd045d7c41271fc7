// The bound on the steps of a broker's stop. Any step may wait for brokers that are down.

import type { Clock, Logger } from "@millrace/runtime";
import { raceTimeout } from "@millrace/runtime";
import type { WaitFor } from "./housekeeping.js";

/** A step gets this time even if an earlier one has used up the phase, so that it can do its local work. */
const STEP_MS_MIN = 1_000;

/** Starts a phase whose steps share `timeoutMs`. The stop goes on after a late or failed step. */
export function startPhase(clock: Clock, logger: Logger, timeoutMs: number): WaitFor {
  const endMs = clock.monotonicMs() + timeoutMs;
  return (work, problem) => {
    const leftMs = Math.max(Math.min(STEP_MS_MIN, timeoutMs), endMs - clock.monotonicMs());
    const onTimeout = (): void => logger.warn({}, problem);
    return raceTimeout(work, clock, leftMs, { onTimeout }).catch((error: unknown) =>
      logger.warn({ error }, problem),
    );
  };
}
