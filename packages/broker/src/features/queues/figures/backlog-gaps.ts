// Counts the offsets of a backlog that have no job. Dropped duplicates, transactions and compaction leave
// them, and only a read shows them. The result of each read is kept, so a backlog is read once.

import type { Offset } from "@millrace/protocol";
import type { ServerRuntime } from "@millrace/runtime";
import { firstIndexWhere } from "@millrace/runtime/internal";
import { BatchCursor } from "../../../partitions/batch-cursor.js";
import type { Isolation, Partition } from "../../../partitions/partition.js";

const READ_BYTES = 512 * 1024;
/** A partition remembers this many reads, which cover about 2 GiB. A count looks no further. */
const SPANS_MAX = 4_096;

/** The offsets from `from` to just before `to`. */
interface Span {
  readonly from: Offset;
  readonly to: Offset;
  readonly gaps: number;
}

interface Counted {
  readonly version: string;
  /** In the order of their offsets, without overlaps. */
  readonly spans: Span[];
}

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

/** Changes when stored batches may have changed: by a truncation, or by compaction. */
export const contentVersion = ({ leaderEpoch, log }: Partition): string =>
  `${leaderEpoch} ${log.cleanedTo}`;

/** By partition, and then by isolation. */
const counted = new WeakMap<Partition, Counted[]>();

function spansOf({ isolation, partition }: Backlog): Span[] {
  const version = contentVersion(partition);
  const all = counted.get(partition) ?? [];
  const own = all[isolation]?.version === version ? all[isolation] : { version, spans: [] };
  all[isolation] = own;
  counted.set(partition, all);
  return own.spans;
}

const indexOf = (spans: readonly Span[], offset: Offset): number =>
  firstIndexWhere(spans.length, (at) => (spans[at] as Span).to > offset);

function remember(spans: Span[], span: Span): void {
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
