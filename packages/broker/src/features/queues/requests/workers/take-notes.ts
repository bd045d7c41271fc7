// Keeps the progress, the errors and the steps that come with a worker's acknowledgement.

import { isSuspended, queueActions, type RequestOf, type StepsNote } from "@millrace/protocol";
import type { Clock } from "@millrace/runtime";
import type { QueuePartition } from "../../delivery/queue-partition.js";
import type { JobFailure } from "../../jobs/job-notes.js";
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
  for (const { error, offset, progress, steps } of notes) {
    // Deleting the offset ignores a second note about it.
    const range = offsets.delete(offset) ? window.find(offset) : undefined;
    const failure = error === null ? undefined : { error, failedAt: Math.floor(clock.nowMs()) };
    if (range !== undefined && steps !== undefined) {
      takeSteps(queue, { offset, isPostponed: postponed.has(offset) }, steps, failure);
    } else if (range !== undefined && failure !== undefined) {
      queue.notes.setFailure(offset, failure);
    }
    if (progress !== null && (range?.holder !== undefined || (range && postponed.has(offset)))) {
      queue.notes.setProgress(offset, progress);
    }
  }
}

/** A step's failed try counts like a failed attempt. A job that gets past its failures to a wait ends the series. */
function takeSteps(
  { attempts, notes }: QueuePartition,
  { isPostponed, offset }: { readonly offset: number; readonly isPostponed: boolean },
  steps: StepsNote,
  failure: JobFailure | undefined,
): void {
  const before = notes.get(offset);
  // Of a job that is new to this leader, only the last try is known to be recent.
  const failed = before?.steps
    ? steps.failedTries - before.steps.failedTries
    : Math.min(steps.failedTries, Number(failure !== undefined));
  if (failed > 0) {
    attempts.failed(failed);
  }
  const hasRecovered = isPostponed && failure === undefined && isSuspended(steps.waits);
  if (hasRecovered && (failed > 0 || before?.error !== undefined)) {
    attempts.succeeded(0);
  }
  const isNew = failed > 0 || failure?.error !== before?.error;
  notes.setSteps(offset, steps, hasRecovered ? undefined : (isNew && failure) || before);
}
