import { checkedItem } from "@millrace/protocol";
import { queueProgress } from "@millrace/protocol/internal";
import type { GroupOffset } from "./own-cluster.js";

/**
 * Returns the offset after the last record that a group has finished or tried. Progress in an
 * unknown format may cover any record.
 */
export function progressEnd({
  offset,
  progress,
}: Pick<GroupOffset, "offset" | "progress">): number {
  if (progress === null) {
    return offset;
  }
  try {
    // A queue's format extends that of ordinary groups.
    const { done, tried } = checkedItem(progress).as(queueProgress, "the group's progress");
    const finishedCount = done.reduce((sum, pair) => sum + pair.done, 0);
    const openCount = done.reduce((sum, pair) => sum + pair.open, 0);
    const triedCount = tried.reduce((sum, { length }) => sum + length, 0);
    return offset + finishedCount + Math.max(openCount, triedCount);
  } catch {
    return Number.POSITIVE_INFINITY;
  }
}
