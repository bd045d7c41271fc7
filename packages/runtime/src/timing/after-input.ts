// A process that stalled finds its timers late before it has read the input that arrived meanwhile.
// A timer that decides whether others are alive must read first.

import type { Clock } from "../clock.js";

/** Runs `callback` when everything that had arrived by now was handled. */
export function afterInput(clock: Pick<Clock, "defer">, callback: () => void): void {
  // A turn of the event loop reads a part of what a socket holds; the next one reads the rest.
  clock.defer(() => clock.defer(callback));
}
