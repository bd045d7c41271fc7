// A checkpoint of the schedule lists the records that still wait. Compaction removes tombstones
// after a day, so a replica that was away for longer keeps envelopes whose tombstones it never
// gets. It always gets the latest checkpoint.

import { array, type Infer, integer, map, type Offset } from "@millrace/protocol";
import type { WaitingRecords } from "../waiting/waiting-records.js";

/** A checkpoint of this many offsets fits into one batch of the schedule. */
export const CHECKPOINT_OFFSETS_MAX = 100_000;

/** Every envelope before `endOffset` that is not in `waiting` was delivered or cancelled. */
export const checkpointKind = {
  type: 2,
  version: 0,
  body: map({ endOffset: integer(0), waiting: array(integer(0), CHECKPOINT_OFFSETS_MAX) }),
};
export type Checkpoint = Infer<typeof checkpointKind.body>;

/** @param readEnd the offset before which the index has seen every envelope */
export function checkpointOf(index: WaitingRecords, readEnd: Offset): Checkpoint {
  const waiting: Offset[] = [];
  for (const offset of index.offsetsBefore(readEnd)) {
    if (waiting.length === CHECKPOINT_OFFSETS_MAX) {
      return { endOffset: offset, waiting };
    }
    waiting.push(offset);
  }
  return { endOffset: readEnd, waiting };
}

/** Returns the offsets in the index that the checkpoint shows to be finished. */
export function finishedBy({ endOffset, waiting }: Checkpoint, index: WaitingRecords): Offset[] {
  const listed = new Set(waiting);
  return [...index.offsetsBefore(endOffset)].filter((offset) => !listed.has(offset));
}
