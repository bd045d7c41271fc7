// What a move of a group does to the records that it has finished beyond its committed offset. A move
// forward keeps them finished. Any other move repeats them.

import { checkedItem } from "../cbor/codec.js";
import { queueProgress } from "../messages/queues/queues.js";
import { decodeOffsetProgress, encodeOffsetProgress, ifReadable } from "./offset-progress.js";
import { commonRanges, decodeRanges, encodeRanges } from "./offset-ranges.js";

interface Committed {
  readonly offset: number;
  readonly progress: Uint8Array | null;
}

/** Returns the progress of a consumer group after its move to `offset`; null if nothing stays. */
export function progressAfterMove(committed: Committed, offset: number): Uint8Array | null {
  const { progress } = committed;
  const by = offset - committed.offset;
  const stored = by > 0 && ifReadable(progress, decodeOffsetProgress);
  if (!stored) {
    return null;
  }
  const ahead = { from: offset, to: Number.POSITIVE_INFINITY };
  const done = encodeRanges(
    offset,
    commonRanges(decodeRanges(committed.offset, stored.done), [ahead]),
  );
  const attempts = stored.attempts
    .filter((entry) => entry.distance >= by && entry.attempts > 0)
    .map((entry) => ({ ...entry, distance: entry.distance - by }));
  const isList = attempts.length > 0 ? stored.isList : undefined;
  const kept = { done, attempts, isList, isRunning: false };
  return done.length + attempts.length === 0 ? null : encodeOffsetProgress(kept);
}

/** A queue's progress extends that of a consumer group. */
const readProgress = (progress: Uint8Array | null) =>
  ifReadable(progress, (bytes) => checkedItem(bytes).as(queueProgress, "progress"));

/** Counts the finished offsets beyond the committed one: all, and those before `offset`. */
function countFinished(
  { offset: start, progress }: Committed,
  offset: number,
): { readonly finished: number; readonly passed: number } {
  const stored = readProgress(progress);
  if (stored?.paged) {
    // The inner progress counts parked jobs as finished, and only their pages say where they lie.
    const { finished, offset: inner } = stored.paged;
    const counts = countFinished(stored.paged, offset);
    const parked = inner - start + counts.finished - finished;
    const passed = Math.min(inner, offset) - start + counts.passed - parked;
    return { finished, passed: Math.max(0, passed) };
  }
  let [at, passed, finished] = [start, 0, 0];
  for (const { done, open } of stored?.done ?? []) {
    passed += Math.min(done, Math.max(0, offset - at - open));
    finished += done;
    at += open + done;
  }
  return { finished, passed };
}

/**
 * Counts the offsets that a move to `offset` passes over unprocessed, and the finished ones that it repeats.
 * Both can be too high for a move that ends among parked jobs.
 */
export function countMove(
  committed: Committed,
  offset: number,
): { readonly skipped: number; readonly repeated: number } {
  const { finished, passed } = countFinished(committed, offset);
  const by = offset - committed.offset;
  return by > 0 ? { skipped: by - passed, repeated: 0 } : { skipped: 0, repeated: finished - by };
}
