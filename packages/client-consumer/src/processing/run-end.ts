// The wait for the handlers of a run, when its consumer closes.

import type { ClientRuntime } from "@millrace/runtime";

/** Handlers that take longer to finish are told in the log. */
const PATIENCE_MS = 5_000;
const STILL_WAITING =
  "close() waits for handlers that have not returned; a handler must not await it, and close({ timeoutMs }) waits no longer than that";

/** Resolves when the run has ended, however it did, or after `timeoutMs`. */
export function settled(
  run: Promise<void> | undefined,
  { clock, logger }: Pick<ClientRuntime, "clock" | "logger">,
  timeoutMs: number | undefined,
): Promise<void> {
  return new Promise((resolve) => {
    const patience = clock.setTimer(PATIENCE_MS, () => logger.warn({}, STILL_WAITING));
    const timer = timeoutMs === undefined ? undefined : clock.setTimer(timeoutMs, () => end());
    const end = (): void => {
      patience.cancel();
      timer?.cancel();
      resolve();
    };
    (run ?? Promise.resolve()).then(end, end);
  });
}
