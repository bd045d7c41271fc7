// Keeps the batches that one connection sends to one partition in order. A batch may have to wait
// before its append: for the partition's log, or for the transaction coordinator. Later batches for
// that partition then wait behind it. Batches for other partitions do not.

import type { Sender } from "../partitions/sender.js";

/** For each connection and partition: settles when the last waiting batch has had its turn. */
const lastInLine = new WeakMap<Sender, Map<string, Promise<unknown>>>();

interface Destination {
  readonly topicId: string;
  readonly partition: number;
}

const keyOf = ({ partition, topicId }: Destination): string => `${topicId}:${partition}`;

/** Runs `append` after all earlier appends to the destination; synchronously if none is waiting. */
export function inAppendOrder<T>(
  sender: Sender,
  destination: Destination,
  append: () => T | Promise<T>,
): T | Promise<T> {
  const known = lastInLine.get(sender);
  const before = known?.size ? known.get(keyOf(destination)) : undefined;
  const outcome = before === undefined ? append() : before.then(append);
  if (outcome instanceof Promise) {
    const lines = known ?? new Map<string, Promise<unknown>>();
    const key = keyOf(destination);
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
