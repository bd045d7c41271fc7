// Moves a queue forward. The jobs beyond the new offset keep their outcomes, attempts and delays.

import { checkedItem, isMillraceError, type Offset } from "@millrace/protocol";
import { queueProgress } from "@millrace/protocol/internal";
import { positionOf, type QueuePosition, windowOf } from "./queue-progress.js";

export function queueFrom(position: QueuePosition, offset: Offset): QueuePosition | undefined {
  if (position.progress === null) {
    return undefined;
  }
  try {
    const { atMs } = checkedItem(position.progress).as(queueProgress, "the queue's progress");
    // The clock stands at the time of the stored state, so that all due times stay.
    const clock = { monotonicMs: () => 0, nowMs: () => atMs };
    const window = windowOf(position, clock);
    if (window.next <= offset && !window.removed.reaches(offset)) {
      return undefined;
    }
    window.dropBefore(offset);
    const pages = [...window.parked.pages, ...window.removed.pages, ...window.outcomes.pages.pages];
    return { ...positionOf(window, clock), pages };
  } catch (error) {
    // A reset is the remedy for a progress that cannot be read.
    if (isMillraceError(error)) {
      return undefined;
    }
    throw error;
  }
}
