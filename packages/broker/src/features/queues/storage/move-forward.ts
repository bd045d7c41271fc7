// Moves a queue forward. If jobs beyond the new offset are finished, all jobs there keep their outcomes,
// attempts and delays. Otherwise the move is a plain reset.

import { checkedItem, isMillraceError, type Offset, queueProgress } from "@millrace/protocol";
import { lengthOf } from "../jobs/queue-window.js";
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
    const hasRemovals = window.removed.reaches(offset);
    const deliveredCount = Math.max(0, window.next - offset);
    window.dropBefore(offset);
    const openCount = window.ranges.reduce((sum, it) => sum + lengthOf(it), window.parked.count);
    if (openCount >= deliveredCount && !hasRemovals) {
      return undefined;
    }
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
