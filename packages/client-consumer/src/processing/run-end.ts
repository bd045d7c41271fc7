// The waits of a consumer that closes: for the handlers of its run, and for its last requests.

import { settlesWithin } from "@millrace/client-core/internal";
import type { ClientRuntime } from "@millrace/runtime";

/** Handlers that take longer to finish are told in the log. */
const PATIENCE_MS = 5_000;
const STILL_WAITING =
  "close() waits for handlers that have not returned; a handler must not await it, and close({ timeoutMs }) waits no longer than that";

/** Resolves when the run has ended, however it did, or after `timeoutMs`. */
export async function settled(
  run: Promise<void> | undefined,
  { clock, logger }: Pick<ClientRuntime, "clock" | "logger">,
  timeoutMs: number | undefined,
): Promise<void> {
  const patience = clock.setTimer(PATIENCE_MS, () => logger.warn({}, STILL_WAITING));
  await settlesWithin(Promise.allSettled([run]), clock, timeoutMs);
  patience.cancel();
}

/** A consumer's last requests get this long, also when its handlers have used up the timeout. */
const LAST_REQUESTS_MS = 2_000;
const NOT_ANSWERED =
  "close() timed out before the broker confirmed the consumer's last requests; processed records may be delivered again";

/** Returns the deadline of a `close` that begins now, by the monotonic clock. */
export function deadlineOf(
  { clock }: Pick<ClientRuntime, "clock">,
  timeoutMs: number | undefined,
): number | undefined {
  return timeoutMs === undefined ? undefined : clock.monotonicMs() + timeoutMs;
}

/** Waits for the last commit and for leaving the group, but not for a broker that is silent. */
export async function lastRequests(
  requests: Promise<unknown>,
  { clock, logger }: Pick<ClientRuntime, "clock" | "logger">,
  deadlineMs: number | undefined,
): Promise<void> {
  const waitMs =
    deadlineMs === undefined
      ? undefined
      : Math.max(deadlineMs - clock.monotonicMs(), LAST_REQUESTS_MS);
  if (!(await settlesWithin(requests, clock, waitMs))) {
    logger.warn({}, NOT_ANSWERED);
  }
}
