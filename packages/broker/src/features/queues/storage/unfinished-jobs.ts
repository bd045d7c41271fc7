// Reads from a queue's stored position which offsets it has not finished.

import { isMillraceError, type Offset, type OffsetRange } from "@millrace/protocol";
import { type QueuePosition, windowOf } from "./queue-progress.js";

const NO_TIME = { monotonicMs: () => 0, nowMs: () => 0 };

/** Returns the ranges before `end`. Without a position, or with one that cannot be read, any doubt counts as unfinished. */
export function unfinishedRanges(position: QueuePosition | undefined, end: Offset): OffsetRange[] {
  const start = position?.offset ?? 0;
  const ranges: OffsetRange[] = [];
  try {
    const window = windowOf(position ?? { offset: 0, progress: null }, NO_TIME);
    for (let at = window.firstUnfinished(start); at < end;) {
      const to = Math.min(window.unfinishedFrom(at).last + 1, end);
      ranges.push({ from: at, to });
      at = to < end ? window.firstUnfinished(to) : end;
    }
    return ranges;
  } catch (error) {
    if (!isMillraceError(error)) {
      throw error;
    }
    return start < end ? [{ from: start, to: end }] : [];
  }
}
