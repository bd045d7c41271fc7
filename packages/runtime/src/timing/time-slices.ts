// Divides long work on the event loop, so that other work runs in between.

import type { Clock } from "../clock.js";

/**
 * Returns the function that the work calls between its steps. Once the work has run for `sliceMs`,
 * or with `mustYield`, that function returns a promise for the work's next turn.
 */
export function timeSlices(
  clock: Pick<Clock, "defer" | "monotonicMs">,
  sliceMs: number,
): (mustYield?: boolean) => Promise<void> | undefined {
  let sinceMs = clock.monotonicMs();
  const yieldTurn = async (): Promise<void> => {
    await new Promise<void>((resolve) => clock.defer(resolve));
    sinceMs = clock.monotonicMs();
  };
  return (mustYield) =>
    mustYield || clock.monotonicMs() - sinceMs >= sliceMs ? yieldTurn() : undefined;
}
