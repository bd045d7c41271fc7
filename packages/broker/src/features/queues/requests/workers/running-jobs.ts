// Tells a native worker that jobs which it renews or settles were removed. The worker aborts a job
// whose renewal is lost, in every release. Kafka's clients cannot be told: they keep the lock of a
// removed job, and the queue does not deliver it again.

import type { Offset } from "@millrace/protocol";
import { queueActions } from "@millrace/protocol";
import type { AcknowledgedRecord } from "../../delivery/acknowledged-record.js";
import type { QueuePartition } from "../../delivery/queue-partition.js";
import type { QueueHolder } from "../../jobs/queue-holder.js";

/** The records of an acknowledgement that have not taken effect. */
export interface Refused {
  readonly lost: Offset[];
  readonly removed: Offset[];
}

/** Compares the records with their pending removals. Returns a promise only if there are any. */
export function verifyRemovals(
  queue: QueuePartition,
  records: readonly AcknowledgedRecord[],
): Promise<void> | undefined {
  const { pending } = queue.openWindow().removed;
  const named = pending.size === 0 ? [] : records.filter(({ offset }) => pending.has(offset));
  return named.length === 0
    ? undefined
    : queue.changes.verify([...new Set(named.map(({ offset }) => offset))]);
}

/**
 * Ends the worker's locks of removed jobs, and returns these jobs.
 * @param keepsRemoved a renewal keeps its lock, and with it the job's place in the limits
 */
export function endRemovedJobs(
  queue: QueuePartition,
  holder: QueueHolder,
  records: readonly AcknowledgedRecord[],
  keepsRemoved = false,
): Refused {
  const { removed } = queue.openWindow();
  const isRemoved = ({ action, offset }: AcknowledgedRecord): boolean =>
    (keepsRemoved && action === queueActions.renew && removed.pending.has(offset)) ||
    queue.changes.endIfRemoved(holder, offset);
  const ended = removed.isEmpty ? [] : records.filter(isRemoved);
  if (ended.length > 0) {
    queue.wake();
  }
  return {
    lost: ended.filter(({ action }) => action === queueActions.renew).map(({ offset }) => offset),
    removed: ended.map(({ offset }) => offset),
  };
}
