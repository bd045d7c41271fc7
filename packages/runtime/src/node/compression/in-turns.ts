// Runs a codec on the event loop, in turns with other work.

import type { Steps } from "../../codecs/steps.js";
import { monotonicMs, setImmediate } from "../real-time.js";

/** Other work goes first when this much time went into one batch. */
const TURN_MS = 4;

export async function inTurns<Result>(steps: Steps<Result>): Promise<Result> {
  let startedMs = monotonicMs();
  for (;;) {
    const step = steps.next();
    if (step.done === true) {
      return step.value;
    }
    if (monotonicMs() - startedMs >= TURN_MS) {
      await new Promise((resolve) => setImmediate(resolve));
      startedMs = monotonicMs();
    }
  }
}
