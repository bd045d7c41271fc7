// Counts the offsets of a backlog that have no job. Dropped duplicates, transactions and compaction leave
// them, and only a read shows them. The result of each read is kept, so a backlog is read once.

import type { Offset } from "@millrace/protocol";
import type { ServerRuntime } from "@millrace/runtime";
import { firstIndexWhere } from "@millrace/runtime";
import { BatchCursor } from "../../../partitions/batch-cursor.js";
import type { Isolation, Partition } from "../../../partitions/partition.js";
import type { GapSpan } from "../../../partitions/partition-reads.js";

const READ_BYTES = 512 * 1024;
/** A partition remembers this many reads, which cover about 2 GiB. A count looks no further. */
const SPANS_MAX = 4_096;

interface Backlog {
  readonly partition: Partition;
  readonly isolation: Isolation;
  readonly from: Offset;
  readonly end: Offset;
}

export interface GapCount {
  readonly gaps: number;
  /** The offsets that were not read, and may be gaps too. */
  readonly unread: number;
}

function spansOf({ isolation, partition }: Backlog): GapSpan[] {
  const version = partition.contentVersion;
  const all = partition.reads.backlogGaps ?? [];
  const own = all[isolation]?.version === version ? all[isolation] : { version, spans: [] };
  all[isolation] = own;
  partition.reads.backlogGaps = all;
  return own.spans;
}

const indexOf = (spans: readonly GapSpan[], offset: Offset): number =>
  firstIndexWhere(spans.length, (at) => (spans[at] as GapSpan).to > offset);

function remember(spans: GapSpan[], span: GapSpan): void {
  const index = indexOf(spans, span.from);
  // Another request may have counted these offsets meanwhile.
  if ((spans[index]?.from ?? span.to) >= span.to) {
    spans.splice(index, 0, span);
  }
  if (spans.length > SPANS_MAX) {
    spans.shift();
  }
}

/**
 * Resolves to the number of gaps on this disk. It begins no read after `timeMs`, and the next call
 * continues from there.
 * @throws MillraceError if the log cannot be read
 */
export async function countBacklogGaps(
  { clock, compute }: Pick<ServerRuntime, "clock" | "compute">,
  backlog: Backlog,
  timeMs: number,
): Promise<GapCount> {
  const { isolation, partition } = backlog;
  const end = Math.min(backlog.end, partition.readableEnd(isolation));
  const spans = spansOf(backlog);
  const deadlineMs = clock.monotonicMs() + timeMs;
  let gaps = 0;
  let from = Math.max(backlog.from, partition.wholeLog.localStartOffset);
  let unread = Math.min(from, backlog.end) - backlog.from;
  for (let steps = 0; from < end && steps < SPANS_MAX; steps++) {
    const next = spans[indexOf(spans, from)] ?? { from: end, to: end, gaps: 0 };
    const isInside = next.from <= from;
    let to = Math.min(end, isInside ? next.to : next.from);
    if (isInside && (next.gaps === 0 || (next.from === from && next.to === to))) {
      gaps += next.gaps;
    } else if (clock.monotonicMs() < deadlineMs) {
      const read = await new BatchCursor(partition, compute, READ_BYTES).countGaps(
        from,
        to,
        isolation,
      );
      gaps += read.gaps;
      to = read.to;
      // The last read may be short, and a growing backlog would leave very many of those.
      if (to < end) {
        remember(spans, { from, ...read });
      }
    } else {
      unread += to - from;
    }
    from = to;
  }
  return { gaps, unread: unread + Math.max(0, end - from) };
}
