// Counts a partition's committed records. Offsets overstate them once the log has transaction
// markers or aborted records, so the batch headers of such a log are read, each of them once.

import { batchHeaders } from "@millrace/protocol";
import { Budget } from "@millrace/runtime";
import type { Log } from "@millrace/storage";

const READ_BYTES = new Budget("count.read.bytes", 256 * 1024);
/** A log with more uncounted bytes is not worth the reading. */
const UNCOUNTED_BYTES_MAX = 256 * 2 ** 20;
/** A span is counted again when the log's start moves into it. */
const SPAN_BYTES = 4 * 2 ** 20;

/** Counted offsets; `to` is exclusive. */
interface Span {
  readonly from: number;
  to: number;
  records: number;
  bytes: number;
}

export interface RecordCount {
  readonly records: number;
  /** False: `records` is an upper bound. */
  readonly isExact: boolean;
}

/** The reading that one request may still cause. */
export interface CountBudget {
  bytes: number;
  isOverdue(): boolean;
}

/** The part of a partition that a count needs. */
interface CountedPartition {
  readonly log: Log;
  readonly logStartOffset: number;
  readonly lastStableOffset: number;
  readonly highWatermark: number;
  readonly contentVersion: string;
  readonly reads: { recordCounter?: RecordCounter };
}

export class RecordCounter {
  readonly #partition: CountedPartition;
  /** In the order of their offsets. */
  #spans: Span[] = [];
  #countedVersion = "";

  constructor(partition: CountedPartition) {
    this.#partition = partition;
  }

  async count(budget: CountBudget): Promise<RecordCount> {
    const { lastStableOffset: end, log } = this.#partition;
    let gap = this.#firstGap(end);
    while (gap !== undefined && budget.bytes > 0 && !budget.isOverdue()) {
      const isLocal = gap.from >= log.logStartOffset;
      if (!isLocal || log.availableBytes(gap.from, gap.to) > UNCOUNTED_BYTES_MAX) {
        break;
      }
      const version = this.#partition.contentVersion;
      // The log reports its own faults, and the count stays an upper bound.
      const span = await this.#read(gap.from, gap.to).catch(() => undefined);
      if (span === undefined || span.to <= span.from) {
        break;
      }
      budget.bytes -= span.bytes;
      // Another request may have counted these offsets meanwhile.
      if (version === this.#partition.contentVersion && this.#firstGap(end)?.from === span.from) {
        this.#add(span);
      }
      gap = this.#firstGap(end);
    }
    const offsets = Math.max(end, this.#spans.at(-1)?.to ?? 0) - this.#partition.logStartOffset;
    const unused = this.#spans.reduce((sum, { from, records, to }) => sum + to - from - records, 0);
    return { records: Math.max(0, offsets - unused), isExact: gap === undefined };
  }

  /** Drops outdated spans, and returns the first offsets below `end` that no span covers. */
  #firstGap(end: number): Pick<Span, "from" | "to"> | undefined {
    const { lastStableOffset, logStartOffset } = this.#partition;
    const isCurrent = this.#countedVersion === this.#partition.contentVersion;
    this.#countedVersion = this.#partition.contentVersion;
    this.#spans = this.#spans.filter(
      ({ from, to }) => isCurrent && from >= logStartOffset && to <= lastStableOffset,
    );
    let from = logStartOffset;
    for (const span of this.#spans) {
      if (span.from > from) {
        return { from, to: span.from };
      }
      from = span.to;
    }
    return from < end ? { from, to: end } : undefined;
  }

  async #read(offset: number, endOffset: number): Promise<Span> {
    const { log } = this.#partition;
    const { aborted } = log.producers.transactions;
    const slice = await log.read({
      offset,
      endOffset,
      maxBytes: READ_BYTES.limit,
      minOneBatch: true,
    });
    let records = 0;
    for (const chunk of slice.chunks) {
      for (const { header } of batchHeaders(chunk)) {
        const isAborted =
          header.isTransactional && aborted.has(header.producerId, header.baseOffset);
        if (!header.isControl && !isAborted) {
          // The log may start inside a batch.
          records += Math.min(header.recordCount, header.lastOffset + 1 - offset);
        }
      }
    }
    slice.release?.();
    return { from: offset, to: slice.nextOffset, records, bytes: slice.sizeBytes };
  }

  #add(span: Span): void {
    const index = this.#spans.findLastIndex(({ to }) => to === span.from);
    const before = this.#spans[index];
    if (before === undefined || before.bytes >= SPAN_BYTES) {
      this.#spans.splice(index + 1, 0, span);
    } else {
      before.to = span.to;
      before.records += span.records;
      before.bytes += span.bytes;
    }
  }
}

/** Counts within the budget; the next call continues. */
export async function countRecords(
  partition: CountedPartition,
  budget: CountBudget,
): Promise<RecordCount> {
  const { highWatermark, log, logStartOffset } = partition;
  if (!log.producers.transactions.areUsed) {
    return { records: Math.max(0, highWatermark - logStartOffset), isExact: true };
  }
  partition.reads.recordCounter ??= new RecordCounter(partition);
  return await partition.reads.recordCounter.count(budget);
}
