// Applies a user's changes to the jobs of an open queue: makes retrying jobs due, and removes jobs.
// The methods change the state in memory. Their caller stores it before it answers.

import {
  changeResults,
  type DecodedRecord,
  jobChanges,
  MillraceError,
  type Offset,
  type OffsetRange,
} from "@millrace/protocol";
import { Budget } from "@millrace/runtime";
import { BatchCursor } from "../../../partitions/batch-cursor.js";
import { stateOf } from "../jobs/job-states.js";
import type { QueueHolder } from "../jobs/queue-holder.js";
import { lengthOf, one, type RangeState, type Span } from "../jobs/queue-window.js";
import { PENDING_REMOVALS_MAX } from "../jobs/removed-jobs.js";
import {
  changeJobs,
  changeReleased,
  completeRemoval,
  defersRemoval,
  removeJob,
} from "../jobs/transitions.js";
import type { OpenQueue } from "../open-queue.js";
import { countBacklogGaps } from "../storage/backlog-gaps.js";
import { countGapsAmong, unreadOffsets } from "../storage/unread-gaps.js";
import type { JobEndings } from "./job-endings.js";

export interface NamedJob {
  readonly offset: Offset;
  /** Null fits any record. */
  readonly timestamp: number | null;
}

export interface Sweep {
  /** One of `jobChanges`. */
  readonly change: number;
  readonly waiting: boolean;
  readonly retrying: boolean;
}

const READ_BYTES = new Budget("queue.change.read.bytes", 32 * 1024);
/** The time for which a sweep reads a backlog to count its jobs. */
const COUNT_TIME_LIMIT_MS = 1_000;
/** One step of a sweep changes this many pages, so that one write holds it. */
const SWEPT_PAGES_MAX = new Budget("queue.sweep.pages", 16);

const LETTER_CHECK_MS = 10;

export class JobChanges {
  readonly #queue: OpenQueue;
  readonly #endings: JobEndings;

  constructor(queue: OpenQueue, endings: JobEndings) {
    this.#endings = endings;
    this.#queue = queue;
  }

  /** The end of the offsets that the queue can deliver now. */
  get readableEnd(): Offset {
    return this.#queue.partition.readableEnd(this.#queue.isolation());
  }

  /**
   * Returns one of `changeResults` for each job.
   * @throws MillraceError if a record cannot be read, or too many removals are pending
   */
  async apply(change: number, jobs: readonly NamedJob[]): Promise<number[]> {
    const { window } = this.#queue;
    const results: number[] = jobs.map(() => changeResults.unchanged);
    const cursor = this.#newCursor();
    const inOrder = [...jobs.entries()].sort(([, a], [, b]) => a.offset - b.offset);
    for (const [index, { offset, timestamp }] of inOrder) {
      const mayMatter = window.isUnfinished(offset) || window.removed.has(offset);
      const record = mayMatter ? await this.#read(cursor, offset) : undefined;
      if (record !== undefined && record.timestamp === (timestamp ?? record.timestamp)) {
        await this.#makeRoom();
        while (this.#endings.awaitsLetter(offset)) {
          await this.#queue.runtime.clock.sleep(LETTER_CHECK_MS);
        }
        results[index] = change === jobChanges.remove ? this.#remove(record) : this.#retry(record);
        // A repeated removal completes an interrupted one.
        if (change === jobChanges.remove && results[index] !== changeResults.unchanged) {
          this.#queue.noteRemoved([one(offset)]);
        }
      }
    }
    return results;
  }

  /** Changes the jobs at the start of the stretch. Returns their number, and where to go on. */
  async sweep(sweep: Sweep, { from, to }: OffsetRange): Promise<{ count: number; from: Offset }> {
    await this.#makeRoom();
    const { counts, window } = this.#queue;
    const removes = sweep.change === jobChanges.remove;
    const stepEnd = Math.min(to, window.parked.endOfPages(from, SWEPT_PAGES_MAX.limit));
    const pendingBefore = window.pendingRemovals().length;
    const unread = removes && sweep.waiting ? unreadOffsets(window, this.#queue.nowMs()) : [];
    const spans = this.#sweepDelivered(sweep, { first: from, last: stepEnd - 1 });
    if (removes) {
      this.#queue.noteRemoved(spans);
    }
    const undelivered = { first: window.next, last: stepEnd - 1 };
    const takesUndelivered = removes && sweep.waiting && lengthOf(undelivered) > 0;
    if (takesUndelivered) {
      changeJobs(window, undelivered, { event: "remove" });
      spans.push(undelivered);
    }
    let count = spans.reduce((sum, span) => sum + lengthOf(span), 0);
    if (removes) {
      // The jobs with a pending removal have been counted before.
      count -= pendingBefore - window.pendingRemovals().length;
      window.removed.addFinished(spans);
      this.#keepBound();
      count -= await this.#countGapsAmong(unread.filter((it) => from <= it && it < stepEnd));
      count = Math.max(0, count - (takesUndelivered ? await this.#countGaps(undelivered) : 0));
      counts.removed += count;
    }
    return { count, from: stepEnd };
  }

  /** Drops the pending removals of these offsets that were meant for other records. */
  async verify(offsets: readonly Offset[]): Promise<void> {
    const cursor = this.#newCursor();
    for (const offset of offsets) {
      const record = await this.#read(cursor, offset);
      if (record !== undefined) {
        this.#queue.window.removed.isPendingFor(record);
      }
    }
  }

  /**
   * Returns whether a job that a worker names was removed, and then ends that worker's lock. A
   * pending removal that this leader has loaded must pass `verify` first.
   */
  endIfRemoved({ memberId }: QueueHolder, offset: Offset): boolean {
    const { notes, window } = this.#queue;
    const { removed } = window;
    if (!removed.pending.has(offset)) {
      return removed.has(offset) && !window.isUnfinished(offset);
    }
    if (window.find(offset)?.holder?.memberId === memberId) {
      completeRemoval(window, offset);
      // The handler may have added children since its removal.
      this.#queue.noteRemoved([one(offset)]);
      notes.endAttempt(one(offset), true);
    }
    return true;
  }

  #remove(record: DecodedRecord): number {
    const { counts, notes, window } = this.#queue;
    const { offset } = record;
    const { removed } = window;
    if (!window.isUnfinished(offset)) {
      return removed.has(offset) ? changeResults.removedBefore : changeResults.unchanged;
    }
    if (removed.isPendingFor(record)) {
      return changeResults.removedBefore;
    }
    if (defersRemoval(window, offset)) {
      this.#assertRoomForPending();
    }
    removeJob(window, record);
    this.#keepBound();
    notes.endAttempt(one(offset), true);
    counts.removed += 1;
    return changeResults.changed;
  }

  #retry(record: DecodedRecord): number {
    const sweep = { change: jobChanges.retry, waiting: false, retrying: true };
    const isChanged =
      !this.#queue.window.removed.isPendingFor(record) &&
      this.#sweepDelivered(sweep, one(record.offset)).length > 0;
    return isChanged ? changeResults.changed : changeResults.unchanged;
  }

  /** Changes the span's released jobs, and returns them. */
  #sweepDelivered({ change, retrying, waiting }: Sweep, span: Span): Span[] {
    const nowMs = this.#queue.nowMs();
    const event = change === jobChanges.remove ? "remove" : "retryNow";
    const isChosen = (job: RangeState<unknown>): boolean =>
      stateOf(job, nowMs) === "retrying" ? retrying : waiting && event === "remove";
    return changeReleased(this.#queue.window, span, isChosen, { event, untilMs: nowMs });
  }

  #assertRoomForPending(): void {
    const { window } = this.#queue;
    const mayBeFull = window.removed.pending.size >= PENDING_REMOVALS_MAX;
    if (mayBeFull && window.pendingRemovals().length >= PENDING_REMOVALS_MAX) {
      throw new MillraceError(
        "POLICY_VIOLATION",
        `${PENDING_REMOVALS_MAX} jobs of this partition were removed before their turn, which is the most; let the workers get past them, or clear the queue`,
      );
    }
  }

  #keepBound(): void {
    const { outcomes, removed } = this.#queue.window;
    outcomes.forgetBefore(removed.trim());
  }

  /** @throws MillraceError if the queue has closed */
  async #makeRoom(): Promise<void> {
    const { parked, removed } = this.#queue.window;
    if (parked.needsWrite || removed.needsWrite) {
      await this.#queue.storeNow();
    }
    this.#queue.assertOpen();
  }

  #countGaps({ first, last }: Span): Promise<number> {
    const { partition, runtime } = this.#queue;
    const backlog = { partition, isolation: this.#queue.isolation(), from: first, end: last + 1 };
    return countBacklogGaps(runtime, backlog, COUNT_TIME_LIMIT_MS).then(
      ({ gaps }) => gaps,
      () => 0,
    );
  }

  #countGapsAmong(offsets: readonly Offset[]): Promise<number> {
    const { partition, runtime } = this.#queue;
    const options = { compute: runtime.compute, isolation: this.#queue.isolation() };
    return countGapsAmong(partition, offsets, options).then(
      ({ gaps }) => gaps,
      () => 0,
    );
  }

  #newCursor(): BatchCursor {
    return new BatchCursor(this.#queue.partition, this.#queue.runtime.compute, READ_BYTES.limit);
  }

  async #read(cursor: BatchCursor, offset: Offset): Promise<DecodedRecord | undefined> {
    return (await cursor.getIfStored(offset, this.#queue.isolation()))?.record(offset);
  }
}
