// Divides long work on the event loop, so that other work runs in between.

import type { Clock } from "../clock.js";

/** Resolves in a later turn of the event loop. */
export function yieldToEventLoop(clock: Pick<Clock, "defer">): Promise<void> {
  return new Promise((resolve) => clock.defer(resolve));
}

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
    await yieldToEventLoop(clock);
    sinceMs = clock.monotonicMs();
  };
  return (mustYield) =>
    mustYield || clock.monotonicMs() - sinceMs >= sliceMs ? yieldTurn() : undefined;
}

/** Runs a generator to its end, and resolves to its result. Each `yield` may end a slice. */
export async function inSlices<Result>(
  steps: Generator<void, Result, undefined>,
  nextSlice: () => Promise<void> | undefined,
): Promise<Result> {
  for (let step = steps.next(); ; step = steps.next()) {
    if (step.done === true) {
      return step.value;
    }
    const turn = nextSlice();
    if (turn !== undefined) {
      await turn;
    }
  }
}
