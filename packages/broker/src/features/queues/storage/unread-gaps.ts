// When a worker claims a job at a new leader, the undelivered offsets before it enter the window
// without being read (`QueueWindow.bringIn`). Some of them may have no job, and must not count as one.

import type { Offset } from "@millrace/protocol";
import type { Compute } from "@millrace/runtime";
import { Budget } from "@millrace/runtime";
import { BatchCursor } from "../../../partitions/batch-cursor.js";
import type { Isolation, Partition } from "../../../partitions/partition.js";
import { stateOf } from "../jobs/job-states.js";
import type { QueueWindow } from "../jobs/queue-window.js";
import type { GapCount } from "./backlog-gaps.js";

const READ_BYTES = new Budget("queue.gaps.read.bytes", 32 * 1024);
/** Beyond this many reads, the offsets count as jobs. */
const READS_MAX = 16;

/** Returns the waiting offsets that no attempt has confirmed as jobs, in their order. */
export function unreadOffsets(window: QueueWindow<unknown>, nowMs: number): Offset[] {
  return window.ranges
    .filter((range) => range.attempts === 0 && stateOf(range, nowMs) === "waiting")
    .flatMap(({ first, last }) => Array.from({ length: last - first + 1 }, (_, at) => first + at))
    .filter((offset) => !window.removed.pending.has(offset));
}

/** Resolves to the number of these offsets that have no record on this disk. */
export async function countGapsAmong(
  partition: Partition,
  offsets: readonly Offset[],
  { compute, isolation }: { readonly compute: Compute; readonly isolation: Isolation },
): Promise<GapCount> {
  const cursor = new BatchCursor(partition, compute, READ_BYTES.limit);
  let gaps = 0;
  let reads = 0;
  let unread = offsets.length;
  const local = offsets.filter((it) => it >= partition.wholeLog.localStartOffset);
  for (const offset of local) {
    if (!cursor.has(offset) && ++reads > READS_MAX) {
      break;
    }
    const batch = await cursor.get(offset, isolation);
    gaps += batch.offsets[batch.indexOf(offset)] === offset ? 0 : 1;
    unread--;
  }
  return { gaps, unread };
}
