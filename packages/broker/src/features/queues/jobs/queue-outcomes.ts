// Tells the failed records of a queue's partition from those that are done. Only failures are
// listed, so the list is complete from one offset on, and says nothing about earlier ones.
// The stored progress has the end of the list, and pages have the failures before it (failure-pages.ts).

import type { Offset } from "@millrace/protocol";
import { firstIndexWhere } from "@millrace/runtime";
import { type FailedRun, FailurePages } from "./failure-pages.js";

/** The runs fit into the stored progress beside the most unfinished records. */
export const FAILED_RUNS_MAX = 128;
/** When memory has more runs than this, the older half is forgotten. */
const REMEMBERED_RUNS_MAX = 65_536;
const RECENT_MS = 3_600_000;

/**
 * Bounds the offsets of the records that ended in the last hour, however long ago they were sent.
 * Whatever ends after `atMs` lies at or behind `next`, which was the first unfinished offset then.
 */
export interface RecentEnds {
  readonly from: Offset;
  readonly next: Offset;
  readonly atMs: number;
}

export class QueueOutcomes {
  /** Null until the first snapshot, and in the progress of an earlier release. */
  recent: RecentEnds | null = null;
  pages: FailurePages = new FailurePages();
  #from: Offset;
  #failed: FailedRun[];

  constructor(from: Offset, failed: readonly FailedRun[] = []) {
    this.#from = from;
    this.#failed = [...failed];
  }

  /** A finished record at or behind this offset is done, unless it is in `failed`. */
  get from(): Offset {
    return this.#from;
  }

  /** In the order of their offsets. */
  get failed(): readonly FailedRun[] {
    return this.#failed;
  }

  /** The outcomes that the stored progress has room for. */
  get storable(): Pick<QueueOutcomes, "failed" | "from"> {
    const dropped = this.#failed.at(-FAILED_RUNS_MAX - 1);
    return dropped === undefined
      ? this
      : { from: dropped.last + 1, failed: this.#failed.slice(-FAILED_RUNS_MAX) };
  }

  /** Whether the stored progress has too little room, and the pages are not in use yet. */
  get needsPages(): boolean {
    return this.#failed.length > FAILED_RUNS_MAX && !this.pages.isInUse;
  }

  /** Notes the first unfinished offset, before each snapshot. */
  noteStart(start: Offset, nowMs: number): void {
    const { recent } = this;
    if (recent === null || Math.abs(nowMs - recent.atMs) >= RECENT_MS) {
      this.recent = { from: recent?.next ?? this.#from, next: start, atMs: Math.floor(nowMs) };
    }
  }

  /** Returns the outcome of a finished record. */
  of(offset: Offset): FailedRun | "done" | "unknown" {
    const run = this.#failed[this.#indexOf(offset)];
    if (run !== undefined && run.first <= offset) {
      return run;
    }
    return offset < this.#from ? this.pages.of(offset) : "done";
  }

  /** Returns the next run of failed or unknown offsets. An empty run marks the end of a search. */
  notDoneFrom(offset: Offset): Pick<FailedRun, "first" | "last"> {
    if (offset >= this.#from) {
      return this.#failed[this.#indexOf(offset)] ?? { first: Infinity, last: Infinity };
    }
    const { first, last } = this.pages.notDoneFrom(offset);
    return { first: Math.min(first, this.#from), last: Math.min(last, this.#from - 1) };
  }

  fail({ attempts, first, last }: FailedRun): void {
    this.pages.add({ attempts, first, last });
    if (last < this.#from) {
      return;
    }
    const index = this.#indexOf(first);
    this.#failed.splice(index, 0, { first: Math.max(first, this.#from), last, attempts });
    this.#joinWithNext(index);
    this.#joinWithNext(index - 1);
    if (this.#failed.length > REMEMBERED_RUNS_MAX) {
      this.#shortenList((this.#failed[REMEMBERED_RUNS_MAX / 2] as FailedRun).last + 1);
    }
  }

  /** Makes the outcomes before the offset unknown. */
  forgetBefore(offset: Offset): void {
    this.pages.forgetBefore(offset);
    this.#shortenList(offset);
  }

  #shortenList(offset: Offset): void {
    if (offset > this.#from) {
      this.#from = offset;
      this.#failed = this.#failed
        .filter(({ last }) => last >= offset)
        .map((run) => ({ ...run, first: Math.max(run.first, offset) }));
    }
  }

  /** Forgets offsets that the log has lost, because other records will get them. */
  truncateTo(logEnd: Offset): void {
    this.pages.truncateTo(logEnd);
    this.#from = Math.min(this.#from, logEnd);
    this.recent &&= {
      ...this.recent,
      from: Math.min(this.recent.from, logEnd),
      next: Math.min(this.recent.next, logEnd),
    };
    this.#failed = this.#failed
      .filter(({ first }) => first < logEnd)
      .map((run) => ({ ...run, last: Math.min(run.last, logEnd - 1) }));
  }

  #joinWithNext(index: number): void {
    const run = this.#failed[index];
    const next = this.#failed[index + 1];
    if (run !== undefined && next?.first === run.last + 1 && next.attempts === run.attempts) {
      this.#failed.splice(index, 2, { ...run, last: next.last });
    }
  }

  /** Returns the index of the first run that ends at or behind the offset. */
  #indexOf(offset: Offset): number {
    const failed = this.#failed;
    return firstIndexWhere(failed.length, (at) => (failed[at] as FailedRun).last >= offset);
  }
}
