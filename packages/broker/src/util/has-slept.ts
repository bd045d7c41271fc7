// The pause of a background loop.

import type { AbortSignalLike, Clock } from "@millrace/runtime";

/** Returns false if the signal ended the pause. */
export const hasSlept = (
  clock: Clock,
  delayMs: number,
  signal: AbortSignalLike,
): Promise<boolean> =>
  clock.sleep(delayMs, signal).then(
    () => true,
    () => false,
  );
