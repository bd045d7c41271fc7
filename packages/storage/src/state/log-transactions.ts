// A log's transaction state: which transactions are open, which were aborted, and where the last
// committed record ends. The code is pure, and each step can be undone.

import type {
  BatchHeader,
  Offset,
  ProducerEpoch,
  ProducerId,
  TimestampMs,
} from "@millrace/protocol";
import { type AbortedRange, AbortedRanges } from "./aborted-ranges.js";

/** It has records in the log, and no marker yet. */
export interface OpenTransaction {
  readonly producerEpoch: ProducerEpoch;
  readonly firstOffset: Offset;
  readonly lastOffset: Offset;
  /** When its first record was written, by the broker's clock; after a replay the time of that. */
  readonly sinceMs: TimestampMs;
}

export type TransactionalBatch = Pick<
  BatchHeader,
  "baseOffset" | "lastOffset" | "producerId" | "producerEpoch"
> & {
  readonly isTransactional?: boolean | undefined;
  readonly isControl?: boolean | undefined;
  /** 0: nothing is left of it. */
  readonly recordCount?: number | undefined;
  /** For a marker: whether it commits. */
  readonly isCommit?: boolean | undefined;
};

/** As it is stored. */
export interface TransactionsSnapshot {
  readonly visibleEnd: Offset;
  readonly open: readonly (readonly [ProducerId, OpenTransaction])[];
  readonly aborted: readonly AbortedRange[];
}

/** How things stood before a batch. */
export interface TransactionsUndo {
  readonly producerId: ProducerId;
  readonly visibleEnd: Offset | undefined;
  readonly open: OpenTransaction | undefined;
  /** The batch rolled `open` back. */
  readonly isRollBack: boolean;
}

export class LogTransactions {
  /** In the order of their first offsets. */
  #open = new Map<ProducerId, OpenTransaction>();
  #aborted = new AbortedRanges();
  /** Undefined: there has never been a transaction or a producer's empty batch. */
  #visibleEnd: Offset | undefined;

  /** Whether readers have to look which batches they see. */
  get areUsed(): boolean {
    return this.#visibleEnd !== undefined;
  }

  get open(): ReadonlyMap<ProducerId, OpenTransaction> {
    return this.#open;
  }

  /** Below it all transactions have ended. */
  get firstOpenOffset(): Offset {
    if (this.#open.size === 0) {
      return Number.POSITIVE_INFINITY;
    }
    for (const { firstOffset } of this.#open.values()) {
      return firstOffset;
    }
    return Number.POSITIVE_INFINITY;
  }

  /** Behind it come markers, empty batches, and records that are aborted or not committed yet. */
  get visibleEnd(): Offset {
    return this.#visibleEnd ?? Number.POSITIVE_INFINITY;
  }

  /**
   * For a reader: stays as it is when the log forgets old transactions while the reader waits for
   * the disk.
   */
  get aborted(): Pick<AbortedRanges, "has" | "size"> {
    return this.#aborted;
  }

  /** A batch is in the log. Returns how to take it back. */
  apply(batch: TransactionalBatch, writtenMs: TimestampMs): TransactionsUndo | undefined {
    const visibleEnd = this.#visibleEnd;
    // A batch of duplicates is stored empty. At the log's end it must not count as a reader's lag.
    const isEmptied = batch.recordCount === 0 && batch.producerId >= 0;
    if (visibleEnd === undefined && batch.isTransactional !== true && !isEmptied) {
      return undefined;
    }
    const { baseOffset, isControl, isTransactional, lastOffset, producerId, recordCount } = batch;
    this.#visibleEnd ??= baseOffset;
    const open = isTransactional === true ? this.#open.get(producerId) : undefined;
    const isEnd = isTransactional === true && isControl === true;
    const undo = {
      producerId,
      visibleEnd,
      open,
      isRollBack: open !== undefined && isEnd && !batch.isCommit,
    };
    if (isEnd) {
      this.#end(batch, open);
    } else if (recordCount !== 0 && isTransactional === true) {
      const { producerEpoch } = batch;
      const { firstOffset = baseOffset, sinceMs = writtenMs } = open ?? {};
      this.#open.set(producerId, { producerEpoch, firstOffset, lastOffset, sinceMs });
    } else if (recordCount !== 0) {
      this.#visibleEnd = lastOffset + 1;
    }
    return undo;
  }

  #end({ isCommit, producerId }: TransactionalBatch, ended: OpenTransaction | undefined): void {
    this.#open.delete(producerId);
    if (ended !== undefined && isCommit === true) {
      this.#visibleEnd = Math.max(this.#visibleEnd ?? 0, ended.lastOffset + 1);
    } else if (ended !== undefined) {
      this.#aborted.add([producerId, ended.firstOffset, ended.lastOffset]);
    }
  }

  /** The newest step first; also on a copy. */
  undo({ isRollBack, open, producerId, visibleEnd }: TransactionsUndo): void {
    this.#visibleEnd = visibleEnd;
    if (isRollBack) {
      this.#aborted.removeLast(producerId);
    }
    if (open === undefined) {
      this.#open.delete(producerId);
      return;
    }
    const wasEnded = !this.#open.has(producerId);
    this.#open.set(producerId, open);
    if (wasEnded) {
      const byOffset = [...this.#open].sort(
        ([, one], [, other]) => one.firstOffset - other.firstOffset,
      );
      this.#open = new Map(byOffset);
    }
  }

  /** Nothing is left of what was rolled back before `offset`. */
  forgetBefore(offset: Offset): void {
    const kept = [...this.#aborted].filter(([, , lastOffset]) => lastOffset >= offset);
    if (kept.length < this.#aborted.size) {
      this.#aborted = new AbortedRanges(kept);
    }
  }

  /** Undefined unless `areUsed`. */
  snapshot(): TransactionsSnapshot | undefined {
    return this.#visibleEnd === undefined
      ? undefined
      : { visibleEnd: this.#visibleEnd, open: [...this.#open], aborted: [...this.#aborted] };
  }

  restore(snapshot: TransactionsSnapshot | undefined): void {
    this.#visibleEnd = snapshot?.visibleEnd;
    this.#open = new Map(snapshot?.open);
    this.#aborted = new AbortedRanges(snapshot?.aborted);
  }
}
