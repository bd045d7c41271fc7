// The unfinished jobs of one queue in one partition. The class is pure: it has no timers and no I/O,
// and gets the time of the monotonic clock as an argument.
//
// A consumer group needs only one offset, because it finishes its records in order. A queue finishes
// them in any order, so it must remember each job that it has delivered and that is not finished.
// Those jobs form the window. Each offset of the partition is in one of four states, between which
// transitions.ts moves it:
//
//   undelivered  It is at or after `next`.
//   locked       A worker is running it. It is in a range with a `holder`, until `untilMs`.
//   released     It waits for a delivery, and is due at `untilMs`. It is in a range without a holder.
//   finished     It is before `next`, and is neither in a range nor parked.
//
// A released job can be *parked* in a page instead, to make room in the window (parked-jobs.ts). It
// returns when its delay is over, when its key is below the limit, or when its priority has its turn.
//
// A job in any unfinished state can also have a pending removal (removed-jobs.ts). It is then finished
// instead of being delivered.
//
// Neighbouring jobs in the same state can share one range, so a batch of jobs costs one entry.
//
// "Finished" is the absence of an entry, so a job that dropped out of the ranges by mistake would be
// lost. Two invariants prevent that. `#append` asserts the order, and `set` that nothing is skipped:
//   1. The ranges are in order, do not overlap, and end before `next`. No range has a parked job.
//   2. `next` passes an offset only by putting it into a range, by finishing it, or when the log has
//      deleted it.
//
// A job is *interrupted* when its delivery ends without an outcome, as in a crash of its worker. After
// `SUSPECT_INTERRUPTIONS` it is a *suspect*: it may be the cause of those crashes, so it is delivered
// alone. A suspect that is interrupted again is the *culprit*, and waits before each further delivery.

import type { Offset } from "@millrace/protocol";
import { SUSPECT_INTERRUPTIONS } from "@millrace/protocol";
import { assertInvariant, Budget, firstIndexWhere } from "@millrace/runtime";
import { PARKED_ATTEMPTS_MAX } from "./job-page.js";
import { ParkedJobs } from "./parked-jobs.js";
import { QueueOutcomes } from "./queue-outcomes.js";
import { RemovedJobs } from "./removed-jobs.js";

/**
 * The most records that may be locked or released at once, without the parked ones. Each takes up to
 * 18 bytes of the stored progress, which holds 64 KiB.
 */
export const UNFINISHED_MAX = 3_500;

/** The `untilMs` of a job that waits for the end of another one (next-job/replacements.ts). It is stored as due. */
export const AFTER_ANOTHER_JOB: number = Number.POSITIVE_INFINITY;

/** A job with a shorter delay stays in the window. */
const PARKED_DELAY_MS_MIN = 500;
/** The most due jobs that return to the window at once. */
const RECALLED_MAX = new Budget("queue.recalled.jobs", 1_000);

/** The stored progress is CBOR, in which 23 is the largest number that takes one byte. */
const INTERRUPTIONS_MAX = 23;
const NEVER = Number.POSITIVE_INFINITY;
const CULPRIT_DELAY_MS = 250;
const CULPRIT_DELAY_MAX_MS = 600_000;

export interface Span {
  readonly first: Offset;
  readonly last: Offset;
}

/** Neighbouring unfinished records in the same state. */
export interface QueueRange<Holder> extends Span {
  /** How often they were delivered. */
  readonly attempts: number;
  /** How many of those deliveries ended without an outcome, as in a crash of the worker. */
  readonly interruptions: number;
  /** The owner of their lock; undefined for released records. */
  readonly holder: Holder | undefined;
  /** The end of the lock, or of a released record's delay. */
  readonly untilMs: number;
  /** When this leader handed out the locked records, by the wall clock. */
  readonly startedAt?: number | undefined;
}

export type RangeState<Holder> = Omit<QueueRange<Holder>, keyof Span>;

/** Offsets that may be delivered now. */
export interface Offer extends Span {
  readonly attempts: number;
  readonly interruptions: number;
  /** The most records of it that may be locked. */
  readonly room: number;
  /** In a prioritized queue: the offer is the oldest job of this subqueue, and is still parked. */
  readonly subqueue?: number;
}

export const one = (offset: Offset): Span => ({ first: offset, last: offset });

export const lengthOf = ({ first, last }: Span): number => last - first + 1;

/** Returns the range's interruptions after one more. */
export const interrupted = ({ interruptions }: RangeState<unknown>): number =>
  Math.min(interruptions + 1, INTERRUPTIONS_MAX);

/**
 * Returns how long a record waits after it has crashed a worker alone. It would otherwise be the
 * first record of each restarted worker, and no other would ever run.
 */
export function culpritDelayMs(interruptions: number): number {
  const crashes = interruptions - SUSPECT_INTERRUPTIONS;
  return crashes <= 0 ? 0 : Math.min(CULPRIT_DELAY_MS * 2 ** (crashes - 1), CULPRIT_DELAY_MAX_MS);
}

/** A job that outlasts its locks stays, because its worker may still accept it. */
const mayBeParked = (range: QueueRange<unknown>, nowMs: number): boolean =>
  range.holder === undefined &&
  range.untilMs >= nowMs + PARKED_DELAY_MS_MIN &&
  range.untilMs !== AFTER_ANOTHER_JOB &&
  range.interruptions <= SUSPECT_INTERRUPTIONS &&
  range.attempts <= PARKED_ATTEMPTS_MAX;

export class QueueWindow<Holder> {
  readonly outcomes: QueueOutcomes;
  readonly parked: ParkedJobs;
  removed: RemovedJobs = new RemovedJobs();
  /** The most records that may be locked or released at once. */
  capacity = UNFINISHED_MAX;
  /** In the order of their offsets. */
  #ranges: QueueRange<Holder>[] = [];
  #next: Offset;
  #unfinished = 0;
  #locked = 0;
  #revision = 0;

  constructor(
    next: Offset,
    ranges: readonly QueueRange<Holder>[] = [],
    outcomes: QueueOutcomes = new QueueOutcomes(next),
    parked: ParkedJobs = new ParkedJobs(),
  ) {
    this.parked = parked;
    this.outcomes = outcomes;
    this.#next = next;
    this.replaceAll(ranges);
  }

  get ranges(): readonly QueueRange<Holder>[] {
    return this.#ranges;
  }

  /** The first offset that was never delivered. */
  get next(): Offset {
    return this.#next;
  }

  /** The first unfinished offset. */
  get start(): Offset {
    return Math.min(this.#ranges[0]?.first ?? this.#next, this.parked.first);
  }

  get lockedCount(): number {
    return this.#locked;
  }

  /** A number that changes whenever a lock may have begun or ended. */
  get revision(): number {
    return this.#revision;
  }

  /** Does not count the parked jobs. */
  get releasedCount(): number {
    return this.#unfinished - this.#locked;
  }

  /** Whether the window has no room for a record that was never delivered. */
  get isFull(): boolean {
    return this.#unfinished >= this.capacity;
  }

  /** Whether `park` would make room in the full window. */
  needsParking(nowMs: number): boolean {
    return this.isFull && this.#ranges.some((range) => mayBeParked(range, nowMs));
  }

  /** Parks delayed jobs, from the moment that the window is full until the last one has returned. */
  park(nowMs: number): void {
    if (this.isFull || this.parked.count > 0) {
      const delayed = this.#ranges.filter((range) => mayBeParked(range, nowMs));
      const parked = this.parked.add(delayed, nowMs);
      this.replaceAll(this.#ranges.filter((range) => !parked.has(range)));
    }
  }

  /** Returns due parked jobs to the window, once those that have returned before are delivered. */
  recall(nowMs: number): void {
    if (this.parked.nextDueMs <= nowMs) {
      this.bringBack(
        this.parked.takeDue(nowMs, Math.min(this.roomToRecall(nowMs), RECALLED_MAX.limit)),
      );
    }
  }

  /** Returns how many parked jobs may return now: none while released jobs wait for a worker. */
  roomToRecall(nowMs: number): number {
    const isWaiting = ({ holder, interruptions, untilMs }: QueueRange<Holder>): boolean =>
      holder === undefined && untilMs <= nowMs && interruptions < SUSPECT_INTERRUPTIONS;
    return this.#ranges.some(isWaiting) ? 0 : this.capacity - this.#unfinished;
  }

  /** Puts jobs that were taken from `parked` into the window. */
  bringBack(jobs: readonly QueueRange<Holder>[]): void {
    if (jobs.length > 0) {
      const ranges = jobs.map((job) => rangeOf(job.first, job.last, job));
      this.replaceAll([...this.#ranges, ...ranges].sort((one, other) => one.first - other.first));
    }
  }

  /** Returns the oldest deliverable offsets. `end` is the end of the readable log. */
  offer(nowMs: number, end: Offset, locksMax: number, skipsSuspects = false): Offer | undefined {
    const room = locksMax - this.#locked;
    const due =
      this.releasedCount === 0
        ? undefined
        : this.#ranges.find(
            ({ first, holder, interruptions, untilMs }) =>
              holder === undefined &&
              untilMs <= nowMs &&
              first < end &&
              !(skipsSuspects && interruptions >= SUSPECT_INTERRUPTIONS),
          );
    const offer =
      due === undefined
        ? {
            first: this.#next,
            last: end - 1,
            attempts: 0,
            interruptions: 0,
            room: Math.min(room, this.capacity - this.#unfinished),
          }
        : {
            first: due.first,
            last: Math.min(due.last, end - 1),
            attempts: due.attempts,
            interruptions: due.interruptions,
            room,
          };
    return offer.room > 0 && offer.first <= offer.last ? offer : undefined;
  }

  /**
   * Returns the range that holds the offset; undefined if it is parked, finished or undelivered.
   */
  find(offset: Offset): QueueRange<Holder> | undefined {
    const range = this.#ranges[this.#indexOf(offset)];
    return range !== undefined && range.first <= offset ? range : undefined;
  }

  /** Like `find`, and also finds a parked job. */
  findAnywhere(offset: Offset): (QueueRange<Holder> & { isHeldBack?: boolean }) | undefined {
    return this.find(offset) ?? this.parked.find(offset);
  }

  isUnfinished(offset: Offset): boolean {
    return offset >= this.#next || this.findAnywhere(offset) !== undefined;
  }

  /** Returns the first unfinished offset from `from` on. */
  firstUnfinished(from: Offset): Offset {
    return Math.max(from, this.unfinishedFrom(from).first);
  }

  /** Returns the first neighbouring unfinished offsets that end at or behind `from`. */
  unfinishedFrom(from: Offset): Span {
    const inWindow = this.#ranges[this.#indexOf(from)] ?? { first: this.#next, last: NEVER };
    const parked = this.parked.runFrom(from);
    return parked !== undefined && parked.first < inWindow.first ? parked : inWindow;
  }

  /** Returns the offsets of the unfinished jobs that have a pending removal. */
  pendingRemovals(): Offset[] {
    for (const offset of this.removed.pending.keys()) {
      if (!this.isUnfinished(offset)) {
        this.removed.complete(offset);
      }
    }
    return [...this.removed.pending.keys()];
  }

  /** Whether a running job has a pending removal. It looks only at the running jobs, which are few. */
  get hasRemovedRunning(): boolean {
    for (const { first, holder, last } of this.#ranges) {
      for (let offset = first; holder !== undefined && offset <= last; offset++) {
        if (this.removed.pending.has(offset)) {
          return true;
        }
      }
    }
    return false;
  }

  /**
   * Gives the span a new state, or finishes it if `state` is undefined. The span lies within one
   * range, or begins at `next`. Only transitions.ts calls this and `replaceAll`.
   */
  set({ first, last }: Span, state: RangeState<Holder> | undefined): void {
    if (first > last || first > this.#next) {
      assertInvariant(false, "a queue skips no offset", { first, last, next: this.#next });
    }
    const changed = state && rangeOf(first, last, state);
    this.#revision += 1;
    if (first === this.#next) {
      this.#next = last + 1;
      if (changed !== undefined) {
        this.#append(changed);
      }
      return;
    }
    const index = this.#indexOf(first);
    const old = this.#ranges[index];
    if (old === undefined || old.first > first || old.last < last) {
      throw new Error(`offsets ${first} to ${last} are in no single range of the queue`);
    }
    const parts = [rangeOf(old.first, first - 1, old), changed, rangeOf(last + 1, old.last, old)];
    const kept = parts.filter((part) => part !== undefined).filter((part) => lengthOf(part) > 0);
    this.#ranges.splice(index, 1, ...kept);
    this.#count(old, -1);
    for (const part of kept) {
      this.#count(part, 1);
    }
  }

  /**
   * Puts a parked or undelivered offset into a range, so that a worker can claim it. The undelivered
   * offsets before it become available. Returns false if the window has no room for them.
   */
  bringIn(offset: Offset): boolean {
    if (this.find(offset) !== undefined) {
      return true;
    }
    const span = { first: Math.min(offset, this.#next), last: offset };
    if (this.#unfinished + lengthOf(span) > this.capacity) {
      return false;
    }
    if (offset >= this.#next) {
      this.set(span, { attempts: 0, interruptions: 0, holder: undefined, untilMs: 0 });
      return true;
    }
    const range = this.parked.take(offset);
    if (range !== undefined) {
      this.#ranges.splice(this.#indexOf(offset), 0, rangeOf<Holder>(offset, offset, range));
      this.#count(range, 1);
    }
    return range !== undefined;
  }

  /** Finishes the unlocked records that the log has deleted. Returns the number of those not removed. */
  dropBefore(logStart: Offset): number {
    this.outcomes.forgetBefore(logStart);
    this.removed.dropBefore(logStart);
    // A running job can stay before the log's start for long, and each fetch comes here.
    const firstUnlocked = this.#ranges.find(({ first, holder }) => !holder || first >= logStart);
    if (logStart <= Math.min(firstUnlocked?.first ?? this.#next, this.#next, this.parked.first)) {
      return 0;
    }
    const removedBefore = this.pendingRemovals().length;
    const before = this.#unfinished + this.parked.count + Math.max(0, logStart - this.#next);
    if (this.parked.first < logStart) {
      this.parked.keepWithin(logStart, Number.POSITIVE_INFINITY);
    }
    this.#next = Math.max(this.#next, logStart);
    this.replaceAll(
      this.#ranges
        .map((range) =>
          range.holder ? range : { ...range, first: Math.max(range.first, logStart) },
        )
        .filter((range) => lengthOf(range) > 0),
    );
    const removedCount = removedBefore - this.pendingRemovals().length;
    return before - this.#unfinished - this.parked.count - removedCount;
  }

  /** Whether it says anything about that offset or a later one. */
  reaches(offset: Offset): boolean {
    return this.#next > offset || this.removed.reaches(offset);
  }

  /** Forgets offsets that the log has lost, so that the records that replace them are delivered. */
  truncateTo(logEnd: Offset): void {
    this.outcomes.truncateTo(logEnd);
    this.parked.keepWithin(0, logEnd);
    this.removed.truncateTo(logEnd);
    this.#next = Math.min(this.#next, logEnd);
    const kept = this.#ranges.filter(({ first }) => first < logEnd);
    this.replaceAll(kept.map((range) => ({ ...range, last: Math.min(range.last, logEnd - 1) })));
  }

  replaceAll(ranges: readonly QueueRange<Holder>[]): void {
    this.#revision += 1;
    this.#ranges = [];
    this.#unfinished = 0;
    this.#locked = 0;
    for (const range of ranges) {
      this.#append(range);
    }
  }

  #append(range: QueueRange<Holder>): void {
    const previous = this.#ranges.at(-1);
    const { first, last } = range;
    if ((previous?.last ?? -1) >= first || first > last || last >= this.#next) {
      const details = { previous: previous?.last, first, last, next: this.#next };
      assertInvariant(false, "a queue's ranges are in order, and end before next", details);
    }
    // A locked suspect keeps a range of its own, so that a crash counts against it alone.
    const isSame =
      (range.holder === undefined || range.interruptions < SUSPECT_INTERRUPTIONS) &&
      previous?.last === range.first - 1 &&
      previous.attempts === range.attempts &&
      previous.interruptions === range.interruptions &&
      previous.holder === range.holder &&
      previous.untilMs === range.untilMs &&
      (range.holder === undefined || previous.startedAt === range.startedAt);
    if (isSame) {
      this.#ranges.pop();
    }
    this.#ranges.push(isSame ? rangeOf(previous.first, range.last, range) : range);
    this.#count(range, 1);
  }

  #count(range: QueueRange<Holder>, sign: 1 | -1): void {
    this.#unfinished += sign * lengthOf(range);
    this.#locked += range.holder === undefined ? 0 : sign * lengthOf(range);
  }

  /** Returns the index of the first range that ends at or after the offset. */
  #indexOf(offset: Offset): number {
    return firstIndexWhere(this.#ranges.length, (at) => (this.#ranges[at] as Span).last >= offset);
  }
}

const rangeOf = <Holder>(
  first: Offset,
  last: Offset,
  { attempts, holder, interruptions, startedAt, untilMs }: RangeState<Holder>,
): QueueRange<Holder> => ({ first, last, attempts, interruptions, holder, untilMs, startedAt });
