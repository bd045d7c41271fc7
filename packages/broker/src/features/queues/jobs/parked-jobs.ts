// The jobs of a queue's partition that wait outside its window, so that they take no room there. A
// job is parked until a due time, or it is held back until its key is below the limit.
// A prioritized queue also holds back the jobs that wait for their turn.
//
// The class is pure: times come in as arguments, by the monotonic clock. The pages have a clock of
// their own, so that a new leader need not rewrite their due times.

import type { Offset, QueuePage } from "@millrace/protocol";
import { firstIndexWhere } from "@millrace/runtime";
import { ChangedPages } from "./changed-pages.js";
import {
  ALWAYS_DUE_MS,
  firstHeldBack,
  type JobPage,
  jobAt,
  jobsOf,
  openPage,
  PAGE_OFFSETS,
  PARKED_ATTEMPTS_MAX,
  type ParkedJob,
  pageWith,
  pageWithout,
  runIn,
  standsForKey,
} from "./job-page.js";
import { Subqueues } from "./subqueues.js";

/** A parked job, as a released range of the window. */
export interface ParkedRange {
  readonly first: Offset;
  readonly last: Offset;
  readonly attempts: number;
  readonly interruptions: number;
  readonly holder: undefined;
  readonly untilMs: number;
  /** The job waits for its key's limit. */
  readonly isHeldBack?: boolean;
}

/**
 * Jobs move only while fewer pages than these have unstored changes, so one write holds them all.
 * Due jobs cannot use up the share of those that make room.
 */
const CHANGES_FOR_DUE_MAX = 64;
const CHANGES_MAX = 128;
const NO_JOBS = new Uint8Array(0);

const pageNumberOf = (offset: Offset): number => Math.floor(offset / PAGE_OFFSETS);

export class ParkedJobs extends ChangedPages {
  readonly subqueues: Subqueues = new Subqueues();
  /** In the order of their numbers. */
  #pages: JobPage[] = [];
  /** The time at which the clock of the pages showed 0. */
  #originMs: number;
  #count = 0;
  #checksum = 0;
  /** By the clock of the pages; undefined after the earliest job has left. */
  #earliestMs: number | undefined;

  /** @param pages in the order of their numbers */
  constructor(pages: readonly QueuePage[] = [], originMs = 0) {
    super();
    this.#originMs = originMs;
    for (const page of pages) {
      this.load(page);
    }
  }

  /** Adds a stored page. Call it before any change, and in the order of the pages' numbers. */
  load(stored: QueuePage): void {
    const page = openPage(stored);
    this.#pages.push(page);
    this.#tally(page, 1);
    this.subqueues.tally(page, 1);
  }

  get count(): number {
    return this.#count;
  }

  /** The first offset; infinite for none. */
  get first(): Offset {
    return this.#pages[0]?.first ?? Number.POSITIVE_INFINITY;
  }

  /** The earliest due time of the jobs that are not held back; infinite for none. */
  get nextDueMs(): number {
    this.#earliestMs ??= this.#pages.reduce(
      (least, { nextDueMs }) => Math.min(least, nextDueMs),
      Number.POSITIVE_INFINITY,
    );
    return this.#originMs + this.#earliestMs;
  }

  get checksum(): number {
    return this.#checksum;
  }

  get pages(): readonly QueuePage[] {
    return this.#pages;
  }

  /** Whether due jobs stay parked until the changes are stored. */
  get needsWrite(): boolean {
    return this.unstored.size >= CHANGES_FOR_DUE_MAX;
  }

  /** Whether the next write has room for one more page. */
  get hasRoom(): boolean {
    return this.unstored.size < CHANGES_MAX;
  }

  /** Returns the time by the clock of the pages. */
  timeAt(nowMs: number): number {
    return nowMs - this.#originMs;
  }

  /** Lets the next write delete stored pages that do not belong to the progress. */
  discard(pages: readonly QueuePage[]): void {
    for (const { number } of pages) {
      this.unstored.set(number, { number, jobs: NO_JOBS });
    }
  }

  find(offset: Offset): ParkedRange | undefined {
    const page = this.#pages[this.#indexOf(offset)];
    const job = page && page.first <= offset && jobAt(page, offset);
    return job ? this.#rangeOf(job) : undefined;
  }

  /** Returns the first offset from `from` on that is due within the times; infinity for none. */
  firstDueWithin(from: Offset, afterMs: number, untilMs: number): Offset {
    for (let index = this.#indexOf(from); index < this.#pages.length; index++) {
      const page = this.#pages[index] as JobPage;
      if (!this.#isDue(page.latestMs, afterMs) && this.#isDue(page.earliestMs, untilMs)) {
        const job = jobsOf(page).find(
          ({ dueMs, offset }) =>
            offset >= from && !this.#isDue(dueMs, afterMs) && this.#isDue(dueMs, untilMs),
        );
        if (job !== undefined) {
          return job.offset;
        }
      }
    }
    return Number.POSITIVE_INFINITY;
  }

  /** Returns the first neighbouring jobs from `from` on, within one page. */
  runFrom(from: Offset): { first: Offset; last: Offset } | undefined {
    const page = this.#pages[this.#indexOf(from)];
    return page && runIn(page, from);
  }

  /** Returns the start of the offset's page if all offsets of that page are parked, and else the offset. */
  startOfFullPage(offset: Offset): Offset {
    const page = this.#pages[this.#indexOf(offset)];
    return page?.count === PAGE_OFFSETS ? Math.min(page.first, offset) : offset;
  }

  countDue(nowMs: number): number {
    let count = 0;
    for (const page of this.#pages) {
      if (this.#isDue(page.latestMs, nowMs)) {
        count += page.count;
      } else if (this.#isDue(page.earliestMs, nowMs)) {
        count += jobsOf(page).filter(({ dueMs }) => this.#isDue(dueMs, nowMs)).length;
      }
    }
    return count;
  }

  /** Parks ranges, as far as the next write has room for their pages. Returns those. */
  add<Range extends Omit<ParkedRange, "holder">>(
    ranges: readonly Range[],
    nowMs: number,
  ): Set<Range> {
    if (this.#count === 0) {
      this.#originMs = nowMs;
    }
    const changed = new Set(this.unstored.keys());
    const added = new Set<Range>();
    const jobs: ParkedJob[] = [];
    for (const range of ranges) {
      const { attempts, first, interruptions, last, untilMs } = range;
      if (changed.size >= CHANGES_MAX) {
        break;
      }
      const dueMs = Math.ceil(this.timeAt(untilMs));
      for (let offset = first; offset <= last; offset++) {
        jobs.push({ offset, attempts, interruptions, dueMs });
        changed.add(pageNumberOf(offset));
      }
      added.add(range);
    }
    this.#insert(jobs);
    return added;
  }

  /** Parks jobs until `takeHeldBack` asks for their subqueue. Check `hasRoom` first. */
  holdBack(jobs: readonly Omit<ParkedJob, "dueMs">[], nowMs: number): void {
    if (this.#count === 0) {
      this.#originMs = nowMs;
    }
    this.#insert(
      jobs.map(({ attempts, interruptions, subqueue, offset }) => ({
        offset,
        attempts: Math.min(attempts, PARKED_ATTEMPTS_MAX),
        interruptions,
        dueMs: ALWAYS_DUE_MS,
        subqueue,
      })),
    );
  }

  /** Removes and returns up to `most` of the subqueue's oldest jobs, all from one page. */
  takeHeldBack(subqueue: number, most: number): ParkedRange[] {
    const page = this.#pages[this.#indexOf(this.oldestHeldBack(subqueue))];
    if (page === undefined) {
      return [];
    }
    const taken = this.#takeFrom(page, most, (job) => job.subqueue === subqueue);
    this.subqueues.served(subqueue, page.first);
    return taken;
  }

  /** Returns the offset of the subqueue's oldest job that is held back; infinity for none. */
  oldestHeldBack(subqueue: number): Offset {
    const start = this.#indexOf(this.subqueues.startOf(subqueue));
    for (let index = start; index < this.#pages.length; index++) {
      const page = this.#pages[index] as JobPage;
      const first = page.heldBackCount > 0 ? firstHeldBack(page, subqueue) : undefined;
      if (first !== undefined) {
        this.subqueues.startsAt(subqueue, first);
        return first;
      }
    }
    return Number.POSITIVE_INFINITY;
  }

  /** Whether a job of the subqueue is held back before the offset. */
  holdsBackBefore(subqueue: number, offset: Offset): boolean {
    return this.oldestHeldBack(subqueue) < offset;
  }

  /**
   * Moves the subqueue's oldest jobs, all from one page, to those that `subqueueOf` returns. It stops at
   * the first job that stays. Check `hasRoom` first.
   */
  regroup(subqueue: number, subqueueOf: (offset: Offset) => number): void {
    const page = this.#pages[this.#indexOf(this.oldestHeldBack(subqueue))] as JobPage;
    let isOver = false;
    const jobs = jobsOf(page).map((job) => {
      if (isOver || job.subqueue !== subqueue) {
        return job;
      }
      const changed = { ...job, subqueue: subqueueOf(job.offset) };
      isOver = changed.subqueue === subqueue;
      return changed;
    });
    this.#set(page.number, jobs);
  }

  /** Returns the offset before which at most `pageCount` pages have jobs from `from` on. */
  endOfPages(from: Offset, pageCount: number): Offset {
    return this.#pages[this.#indexOf(from) + pageCount]?.first ?? Number.POSITIVE_INFINITY;
  }

  /**
   * Changes the jobs from `first` to `last` that pass the test, and returns their offsets.
   * @param dueMs their new due time; undefined removes them
   */
  change(
    { first, last }: Pick<ParkedRange, "first" | "last">,
    test: (range: ParkedRange) => boolean,
    dueMs: number | undefined,
  ): Offset[] {
    const changed: Offset[] = [];
    for (const page of this.#pages.slice(this.#indexOf(first), this.#indexOf(last) + 1)) {
      const countBefore = changed.length;
      const jobs = jobsOf(page).flatMap((job) => {
        if (job.offset < first || job.offset > last || !test(this.#rangeOf(job))) {
          return job;
        }
        changed.push(job.offset);
        return dueMs === undefined
          ? []
          : { ...job, dueMs: Math.max(0, Math.floor(this.timeAt(dueMs))) };
      });
      if (changed.length > countBefore) {
        this.#set(page.number, jobs);
      }
    }
    return changed;
  }

  /** Removes and returns up to `most` due jobs, as far as the next write has room for their pages. */
  takeDue(nowMs: number, most: number): ParkedRange[] {
    const taken: ParkedRange[] = [];
    const isDue = (job: ParkedJob) => job.subqueue === undefined && this.#isDue(job.dueMs, nowMs);
    const mayTake = (): boolean => taken.length < most && !this.needsWrite;
    const duePages = mayTake()
      ? this.#pages.filter(({ nextDueMs }) => this.#isDue(nextDueMs, nowMs))
      : [];
    for (const page of duePages) {
      if (!mayTake()) {
        break;
      }
      taken.push(...this.#takeFrom(page, most - taken.length, isDue));
    }
    return taken;
  }

  /** Removes and returns one job, if it is parked and the next write has room for its page. */
  take(offset: Offset): ParkedRange | undefined {
    const page = this.hasRoom ? this.#pages[this.#indexOf(offset)] : undefined;
    const job = page && page.first <= offset && jobAt(page, offset);
    if (!job) {
      return undefined;
    }
    this.#replace(page.number, pageWithout(page, offset));
    if (job.subqueue !== undefined) {
      this.subqueues.subtract(job.subqueue);
    }
    return this.#rangeOf(job);
  }

  /** Drops the jobs before `start`, and those from `end` on. */
  keepWithin(start: Offset, end: Offset): void {
    const isWithin = (offset: Offset): boolean => offset >= start && offset < end;
    const isOutside = ({ first, last }: JobPage): boolean => last < start || first >= end;
    const outside = this.#pages.filter(isOutside);
    this.#pages = this.#pages.filter((page) => !isOutside(page));
    this.discard(outside);
    for (const page of outside) {
      this.#tally(page, -1);
      this.subqueues.tally(page, -1);
    }
    for (const page of this.#pages.filter((it) => !isWithin(it.first) || !isWithin(it.last))) {
      this.#set(
        page.number,
        jobsOf(page).filter(({ offset }) => isWithin(offset)),
      );
    }
  }

  #takeFrom(page: JobPage, most: number, test: (job: ParkedJob) => boolean): ParkedRange[] {
    const [taken, kept]: [ParkedJob[], ParkedJob[]] = [[], []];
    for (const job of jobsOf(page)) {
      (taken.length < most && test(job) ? taken : kept).push(job);
    }
    this.#set(page.number, kept);
    return taken.map((job) => this.#rangeOf(job));
  }

  #insert(jobs: readonly ParkedJob[]): void {
    for (const [number, more] of Map.groupBy(jobs, ({ offset }) => pageNumberOf(offset))) {
      const page = this.#pages[this.#indexOf(number * PAGE_OFFSETS)];
      const all = page?.number === number ? [...jobsOf(page), ...more] : more;
      this.#set(
        number,
        all.toSorted((one, other) => one.offset - other.offset),
      );
    }
  }

  #set(number: number, jobs: readonly ParkedJob[]): void {
    const page = jobs.length === 0 ? undefined : pageWith(number, jobs);
    const old = this.#replace(number, page);
    if (page !== undefined) {
      this.subqueues.tally(page, 1);
    }
    if (old !== undefined) {
      this.subqueues.tally(old, -1);
    }
  }

  /** Returns the page that had the number. The caller updates `subqueues`. */
  #replace(number: number, page: JobPage | undefined): JobPage | undefined {
    const index = this.#indexOf(number * PAGE_OFFSETS);
    const old = this.#pages[index]?.number === number ? this.#pages[index] : undefined;
    this.#pages.splice(index, old === undefined ? 0 : 1, ...(page === undefined ? [] : [page]));
    this.unstored.set(number, page ?? { number, jobs: NO_JOBS });
    if (page !== undefined) {
      this.#tally(page, 1);
    }
    if (old !== undefined) {
      this.#tally(old, -1);
    }
    return old;
  }

  #tally(page: JobPage, sign: 1 | -1): void {
    const { checksum, count, nextDueMs } = page;
    this.#count += sign * count;
    this.#checksum = (this.#checksum + sign * checksum) >>> 0;
    if (
      this.#earliestMs !== undefined &&
      nextDueMs <= this.#earliestMs &&
      Number.isFinite(nextDueMs)
    ) {
      this.#earliestMs = sign === 1 ? nextDueMs : undefined;
    }
  }

  #isDue(dueMs: number, nowMs: number): boolean {
    return this.#originMs + dueMs <= nowMs;
  }

  #rangeOf({ attempts, dueMs, interruptions, subqueue, offset }: ParkedJob): ParkedRange {
    const untilMs = this.#originMs + dueMs;
    const isHeldBack = subqueue !== undefined && standsForKey(subqueue);
    return {
      first: offset,
      last: offset,
      attempts,
      interruptions,
      holder: undefined,
      untilMs,
      isHeldBack,
    };
  }

  /** Returns the index of the first page that ends at or behind the offset. */
  #indexOf(offset: Offset): number {
    const pages = this.#pages;
    return firstIndexWhere(pages.length, (at) => (pages[at] as JobPage).last >= offset);
  }
}
