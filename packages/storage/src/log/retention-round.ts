// Applies every log's retention once. A fault is one log's: the others go on, and the next round
// tries again.

import type { Logger, StallMonitor } from "@millrace/runtime";
import type { Log } from "./log.js";

/** Returns the bytes removed. */
export async function applyRetentionTo(
  logs: readonly Log[],
  options: {
    readonly nowMs: number;
    /** Producers that wrote nothing since are forgotten. */
    readonly idleSinceMs: number;
    /** Records after it are kept. */
    readonly committedOffsetOf: (log: Log) => number;
    readonly keptOffsetOf?: ((log: Log) => number | undefined) | undefined;
    readonly logger: Logger;
    readonly stalls: StallMonitor | undefined;
  },
): Promise<number> {
  const { nowMs, idleSinceMs, committedOffsetOf, keptOffsetOf, logger, stalls } = options;
  const work = { operation: "retention" };
  let failure: unknown;
  let removed = 0;
  for (const log of logs) {
    log.producers.expire(idleSinceMs);
    try {
      removed += await log.applyRetention(nowMs, committedOffsetOf(log), keptOffsetOf?.(log));
    } catch (error) {
      failure ??= error;
      logger.warn({ directory: log.directory, error }, "retention failed");
    }
  }
  if (failure === undefined) {
    stalls?.resolved(work);
  } else {
    stalls?.blocked(work, failure);
  }
  return removed;
}
