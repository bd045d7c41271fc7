// Keeps the batches that one connection sends to one partition in order. A batch may have to wait
// before its append: for the partition's log, or for the transaction coordinator. Later batches for
// that partition then wait behind it. Batches for other partitions do not.

import type { Sender } from "../../partitions/appending/sender.js";
import { type PartitionName, partitionKey } from "../../util/partition-map.js";

/** For each connection and partition: settles when the last waiting batch has had its turn. */
const lastInLine = new WeakMap<Sender, Map<string, Promise<unknown>>>();

/**
 * Runs `append(batch)` after all earlier appends to the batch's target. If none is waiting, it runs
 * synchronously and allocates nothing.
 */
export function inAppendOrder<Batch extends { readonly target: PartitionName }, T>(
  sender: Sender,
  batch: Batch,
  append: (batch: Batch) => T | Promise<T>,
): T | Promise<T> {
  const known = lastInLine.get(sender);
  const before = known?.size ? known.get(partitionKey(batch.target)) : undefined;
  const outcome = before === undefined ? append(batch) : before.then(append.bind(undefined, batch));
  if (outcome instanceof Promise) {
    const lines = known ?? new Map<string, Promise<unknown>>();
    const key = partitionKey(batch.target);
    const leave = (): void => {
      if (lines.get(key) === turn) {
        lines.delete(key);
      }
    };
    const turn: Promise<void> = outcome.then(leave, leave);
    lastInLine.set(sender, lines.set(key, turn));
  }
  return outcome;
}
