// What a move of a group does to the records that it has finished beyond its committed offset. A move
// forward keeps them finished. Any other move repeats them.

import { checkedItem } from "../cbor/codec.js";
import { finishedLetters, type LetterSpan, rangesFrom } from "../marks/dead-letter-marks.js";
import { queueProgress } from "../messages/queues/queues.js";
import { decodeOffsetProgress, encodeOffsetProgress } from "./offset-progress.js";

interface Committed {
  readonly offset: number;
  readonly progress: Uint8Array | null;
}

/** Any client can have committed the progress, so one that cannot be read counts as none. */
function ifReadable<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

const spansFrom = (offset: number, committed: Committed): LetterSpan[] =>
  finishedLetters(committed)
    .filter(({ to }) => to > offset)
    .map(({ from, to }) => ({ from: Math.max(from, offset), to }));

/** Returns the progress of a consumer group after its move to `offset`; null if nothing stays. */
export function progressAfterMove(committed: Committed, offset: number): Uint8Array | null {
  const { progress } = committed;
  const by = offset - committed.offset;
  const stored = progress && by > 0 && ifReadable(() => decodeOffsetProgress(progress));
  if (!stored) {
    return null;
  }
  const done = rangesFrom(offset, spansFrom(offset, committed));
  const attempts = stored.attempts
    .filter((entry) => entry.distance >= by && entry.attempts > 0)
    .map((entry) => ({ ...entry, distance: entry.distance - by }));
  const kept = { done, attempts, isRunning: false };
  return done.length + attempts.length === 0 ? null : encodeOffsetProgress(kept);
}

/** Counts the offsets that a move to `offset` passes over unprocessed, and the finished ones that it repeats. */
export function countMove(
  { offset: start, progress }: Committed,
  offset: number,
): { readonly skipped: number; readonly repeated: number } {
  // A queue's progress extends that of a consumer group.
  const stored = progress && ifReadable(() => checkedItem(progress).as(queueProgress, "progress"));
  let [at, passed, finished] = [start, 0, 0];
  for (const { done, open } of stored?.done ?? []) {
    passed += Math.min(done, Math.max(0, offset - at - open));
    finished += done;
    at += open + done;
  }
  return offset > start
    ? { skipped: offset - start - passed, repeated: 0 }
    : { skipped: 0, repeated: start - offset + (stored?.paged?.finished ?? finished) };
}
