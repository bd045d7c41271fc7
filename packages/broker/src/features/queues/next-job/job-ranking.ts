// Ranks the waiting jobs of a prioritized queue: reads each one's priority, and holds the job back in
// that priority's subqueue (priority-subqueues.ts). This runs as jobs arrive or become due, also while all
// workers are busy, and the pages keep the outcome for the next leader.
//
// A job that cannot be ranked is delivered as in any queue: a suspect at once, and a new job after
// all ranked ones. Health reports the latter.

import {
  type DecodedRecord,
  type Offset,
  RecordWalker,
  readJobPriority,
  reasonOf,
  SUSPECT_INTERRUPTIONS,
} from "@millrace/protocol";
import { assertInvariant, Budget } from "@millrace/runtime";
import { BatchCursor, type OpenBatch } from "../../../partitions/batch-cursor.js";
import { PAGE_OFFSETS, type ParkedJob } from "../jobs/job-page.js";
import type { ParkedRange } from "../jobs/parked-jobs.js";
import type { Offer } from "../jobs/queue-window.js";
import { holdBack } from "../jobs/transitions.js";
import type { OpenQueue } from "../open-queue.js";
import type { JobOrder, RecordAt } from "./job-order.js";
import type { PrioritySubqueues } from "./priority-subqueues.js";
import type { QueueParking } from "./queue-parking.js";

/** These take 8 MB at the leader, at the coordinator, and in each cut of a mirror. */
export const RANKED_MAX = 1_000_000;

const NEW_JOBS_BYTES = new Budget("queue.ranking.new.bytes", 256 * 1024);
const DUE_JOBS_BYTES = new Budget("queue.ranking.due.bytes", 32 * 1024);
/** A fetch ranks up to this many new jobs itself. With more, it waits until it is woken. */
const RANKED_BY_FETCH_MAX = 4_096;
/** The share of a new leader's window that unstored offsets before a claimed job may fill. */
const UNSTORED_SHARE = 1 / 4;
/** A fetch that ranks jobs itself looks at its own deadline this often. */
const CATCH_UP_MS = 250;
const RETRY_MS = 1_000;

type Unranked = Omit<Offer, "room">;

export class JobRanking implements JobOrder {
  readonly subqueues: PrioritySubqueues;
  readonly #queue: OpenQueue;
  readonly #parking: QueueParking;
  readonly #rankedMax: number;
  readonly #work: { readonly operation: string; readonly subject: string };
  readonly #newJobs: BatchCursor;
  readonly #dueJobs: BatchCursor;
  #isRunning = false;
  #isClosed = false;
  #isReported = false;
  /** The end of the pause after a failed read. */
  #retryAtMs = Number.NEGATIVE_INFINITY;

  constructor(
    queue: OpenQueue,
    parking: QueueParking,
    subqueues: PrioritySubqueues,
    { groupId, rankedMax }: { readonly groupId: string; readonly rankedMax: number },
  ) {
    const { partition, runtime } = queue;
    this.subqueues = subqueues;
    this.#queue = queue;
    this.#parking = parking;
    this.#rankedMax = rankedMax;
    this.#work = { operation: "ordering a queue's jobs by priority", subject: groupId };
    this.#newJobs = new BatchCursor(partition, runtime.compute, NEW_JOBS_BYTES.limit);
    this.#dueJobs = new BatchCursor(partition, runtime.compute, DUE_JOBS_BYTES.limit);
  }

  get parkedWork(): number {
    return this.#queue.window.parked.count;
  }

  /** Begins to rank the jobs that need it, and wakes the queue afterwards. */
  start(): void {
    if (!this.#queue.gate.values.prioritized) {
      this.#report(undefined);
      return;
    }
    this.#checkBacklog();
    if (!this.#isRunning && this.#nextToRank(this.#end) !== undefined) {
      this.#isRunning = true;
      // The caller may be in the middle of a change of the window.
      void Promise.resolve().then(async () => {
        await this.catchUp();
        this.#isRunning = false;
        this.#queue.wake();
      });
    }
  }

  /**
   * Ranks the jobs that have arrived so far, until the pages need a write. It never rejects.
   * @returns false if its time ran out first, as with large jobs
   */
  async catchUp(): Promise<boolean> {
    const { partition, runtime, window } = this.#queue;
    const deadlineMs = runtime.clock.monotonicMs() + CATCH_UP_MS;
    const end = this.#end;
    for (let jobs = this.#nextToRank(end); jobs !== undefined; jobs = this.#nextToRank(end)) {
      if (runtime.clock.monotonicMs() > deadlineMs) {
        return false;
      }
      try {
        await this.#rankPage(jobs);
      } catch (error) {
        // Retention may have deleted the batch while it was being read.
        if (jobs.first >= partition.logStartOffset) {
          this.#retryAtMs = this.#queue.nowMs() + RETRY_MS;
          this.#report(error);
        }
      }
    }
    this.#newJobs.dropBefore(window.next);
    if (window.releasedCount === 0) {
      this.#dueJobs.dropBefore(Number.POSITIVE_INFINITY);
    }
    return true;
  }

  /** If there is no job yet, a write or the ranking wakes the queue. */
  offer(nowMs: number, end: Offset, locksMax: number, skipsSuspects?: boolean): Offer | undefined {
    const { partition, window } = this.#queue;
    const { next, parked } = window;
    const inOrder = window.offer(nowMs, end, locksMax, skipsSuspects);
    this.start();
    const isDue = inOrder !== undefined && inOrder.first < next;
    if (isDue && (inOrder.interruptions >= SUSPECT_INTERRUPTIONS || !this.#mayRank)) {
      return inOrder;
    }
    if (parked.needsWrite) {
      this.#queue.storeLater();
      return undefined;
    }
    const isFarBehind = end - next > RANKED_BY_FETCH_MAX || partition.wholeLog.needsDownload(next);
    if ((isFarBehind && this.#mayRankNew) || window.isFull || window.lockedCount >= locksMax) {
      return undefined;
    }
    const subqueue = this.subqueues.next();
    if (subqueue === undefined) {
      return isDue || this.#mayRankNew ? undefined : inOrder;
    }
    const first = parked.oldestHeldBack(subqueue);
    // A new leader takes claims only near the stored state.
    if (first > this.#parking.storedNext + window.capacity * UNSTORED_SHARE) {
      this.#queue.storeLater();
      return undefined;
    }
    const { attempts, interruptions } = parked.find(first) as ParkedRange;
    return first < end
      ? { first, last: first, attempts, interruptions, room: 1, subqueue }
      : undefined;
  }

  /** A job that stays unlocked is ranked again. */
  serve(
    { first, interruptions, subqueue }: Offer,
    lock: () => boolean,
    recordAt: RecordAt,
  ): boolean {
    const { window } = this.#queue;
    if (subqueue === undefined) {
      return lock();
    }
    if (!this.subqueues.hasTurn(subqueue) || !this.subqueues.confirm(subqueue, recordAt)) {
      return true;
    }
    assertInvariant(!window.parked.holdsBackBefore(subqueue, first), "no job overtakes", first);
    window.bringIn(first);
    // The window offers a suspect only to a worker that can take one.
    const goesOn = interruptions >= SUSPECT_INTERRUPTIONS || lock();
    this.subqueues.served(subqueue, first, recordAt);
    return goesOn;
  }

  close(): void {
    this.#report(undefined);
    this.#isClosed = true;
  }

  get #end(): Offset {
    return this.#queue.partition.readableEnd(this.#queue.isolation());
  }

  get #mayRank(): boolean {
    return !this.#queue.store.arePagesFull && this.#queue.nowMs() >= this.#retryAtMs;
  }

  get #mayRankNew(): boolean {
    return this.#mayRank && this.#queue.window.parked.count < this.#rankedMax;
  }

  #nextToRank(end: Offset): Unranked | undefined {
    const { gate, window } = this.#queue;
    if (
      this.#isClosed ||
      !gate.values.prioritized ||
      this.#queue.awaitsClaims() ||
      !this.#mayRank
    ) {
      return undefined;
    }
    const nowMs = this.#queue.nowMs();
    // This also asks for the write that the pages need.
    this.#parking.moveJobs(nowMs);
    if (window.parked.needsWrite) {
      return undefined;
    }
    const due = window.offer(nowMs, end, Number.POSITIVE_INFINITY, true);
    if (due !== undefined && due.first < window.next) {
      return due;
    }
    return window.next < end && this.#mayRankNew
      ? { first: window.next, last: end - 1, attempts: 0, interruptions: 0 }
      : undefined;
  }

  /** Ranks the first of the jobs, up to the end of their page. Returns a promise if it stops for a read. */
  #rankPage({ attempts, first, interruptions, last }: Unranked): Promise<void> | undefined {
    const { partition, window } = this.#queue;
    if (first < partition.logStartOffset) {
      this.#queue.dropDeleted();
      return undefined;
    }
    const cursor = first === window.next ? this.#newJobs : this.#dueJobs;
    const isolation = this.#queue.isolation();
    const end = Math.min(last + 1, first - (first % PAGE_OFFSETS) + PAGE_OFFSETS);
    const jobs: Omit<ParkedJob, "dueMs">[] = [];
    let offset = first;
    try {
      while (offset < end) {
        const batch = cursor.at(offset, isolation);
        if (batch instanceof Promise) {
          return batch;
        }
        const [from, to] = [batch.indexOf(offset), batch.indexOf(end)];
        const walker = new RecordWalker(
          { ...batch.header, recordCount: to - from },
          batch.cut(from, to),
        );
        while (from < to && walker.next()) {
          const subqueue = this.#subqueueOf(walker, batch);
          if (subqueue !== undefined) {
            jobs.push({ offset: walker.offset, attempts, interruptions, subqueue });
          }
          offset = walker.offset + 1;
        }
        offset = Math.min(batch.offsets[to] ?? batch.header.lastOffset + 1, last + 1);
      }
      return undefined;
    } finally {
      if (offset > first) {
        holdBack(window, { first, last: offset - 1 }, jobs, this.#queue.nowMs());
      }
    }
  }

  /** Returns the subqueue of the walker's job; undefined if a user has removed it, which finishes it. */
  #subqueueOf(walker: RecordWalker, batch: OpenBatch): number | undefined {
    const { next, removed } = this.#queue.window;
    const { offset } = walker;
    if (
      removed.pending.has(offset) &&
      removed.isPendingFor(batch.record(offset) as DecodedRecord)
    ) {
      removed.complete(offset);
      return undefined;
    }
    return offset >= next
      ? (readJobPriority(walker) ?? 0)
      : this.subqueues.subqueueOfRetry(batch.record(offset) as DecodedRecord);
  }

  #checkBacklog(): void {
    const { store, window } = this.#queue;
    const unranked = this.#end - window.next;
    if (unranked <= 0) {
      this.#report(undefined);
    } else if (store.arePagesFull || window.parked.count >= this.#rankedMax) {
      this.#report(
        `queue ${this.#work.subject} has no room to order more than ${window.parked.count} jobs, so about ${unranked} later ones wait, whatever their priority. Add workers, or remove jobs`,
      );
    }
  }

  /** Puts a problem into the node's health; undefined takes it out. */
  #report(problem: unknown): void {
    const { stalls } = this.#queue.runtime;
    if (problem !== undefined && !this.#isClosed) {
      if (!this.#isReported) {
        this.#queue.warn(
          `${this.#work.operation} has stopped: ${reasonOf(problem)}`,
          this.#queue.window.next,
        );
      }
      this.#isReported = true;
      stalls?.blocked(this.#work, problem);
    } else if (this.#isReported) {
      this.#isReported = false;
      stalls?.resolved(this.#work);
    }
  }
}
