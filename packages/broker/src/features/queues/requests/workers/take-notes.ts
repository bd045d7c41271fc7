// Keeps the progress and the errors that come with a worker's acknowledgement.

import { queueActions, type RequestOf } from "@millrace/protocol";
import type { Clock } from "@millrace/runtime";
import type { QueuePartition } from "../../delivery/queue-partition.js";
import type { Refused } from "./running-jobs.js";

type Acknowledged = RequestOf<"queueAcknowledge">["partitions"][number];

/** Call it after the records have taken effect. Only the unfinished ones among them get notes. */
export function takeNotes(
  queue: QueuePartition,
  { notes = [], records }: Acknowledged,
  { lost, removed }: Refused,
  clock: Clock,
): void {
  if (notes.length === 0) {
    return;
  }
  const window = queue.openWindow();
  const offsets = new Set(records.map(({ offset }) => offset));
  const postponed = new Set(
    records.filter(({ action }) => action === queueActions.postpone).map(({ offset }) => offset),
  );
  for (const offset of [...lost, ...removed]) {
    offsets.delete(offset);
  }
  for (const { error, offset, progress } of notes) {
    // Deleting the offset ignores a second note about it.
    const range = offsets.delete(offset) ? window.find(offset) : undefined;
    if (range !== undefined && error !== null) {
      queue.notes.setFailure(offset, { error, failedAt: Math.floor(clock.nowMs()) });
    }
    if (progress !== null && (range?.holder !== undefined || (range && postponed.has(offset)))) {
      queue.notes.setProgress(offset, progress);
    }
  }
}
