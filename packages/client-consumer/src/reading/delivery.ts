// Between the buffer and the loops: gives one loop at a time the next batch, waits when there is
// none, and ends the wait when records come, the consumer closes, it fails, or the caller's signal
// aborts.

import { AbortSource, abortSignal, onAbort, optional } from "@millrace/client-core";
import { MillraceError } from "@millrace/protocol";
import type { AbortSignalLike, Clock } from "@millrace/runtime";
import { Budget } from "@millrace/runtime";
import type { RunningWork } from "../attempts/running-work.js";
import type { TimeSlicer } from "../attempts/time-slicer.js";
import type { ConsumerRecord } from "../consumer-record.js";
import type { Expiry } from "../expiry.js";
import type { PartitionActivity } from "../partitions/consumer-health.js";
import type { PartitionState } from "../partitions/partition-state.js";
import type { BatchReader, OpenBatch } from "./batch-reader.js";

/** For one iteration over records or batches. */
export interface IterationOptions {
  /** Ends the loop after the record at hand. A loop with `until` then throws `ABORTED`, and any other ends normally. */
  readonly signal?: AbortSignalLike | undefined;
}

export const signalOption = optional(abortSignal);

/**
 * Handed out before sockets get a turn, even within a slice of time. A fast loop would otherwise empty
 * the buffer before the next response is read, and then wait for a whole round trip.
 */
const TURN_BYTES = new Budget("consumer.turn.bytes", 1024 * 1024);

/** The call of a handler, or the body of a loop, that is under way. */
export interface CurrentWork {
  /** By the monotonic clock. */
  readonly sinceMs: number;
  /** The offset of its record; undefined if it has several. */
  readonly offset?: number | undefined;
}

/** A loop or a run: what has the records that were handed out. */
export interface LoopOwner {
  readonly kind: "loop" | "run";
  /** Whether it is at work on a record of this partition. */
  holds(state: PartitionState): boolean;
  /** Returns its oldest work in a partition that it `holds`. */
  workIn(state: PartitionState): CurrentWork | undefined;
  /** Marks the current record as processed. Absent: only the owner knows that. */
  settle?(): void;
  /** It works through batches that it has opened. A failure of the consumer waits for that. */
  readonly hasBacklog?: boolean;
  /** It takes what is buffered, and waits for no more. */
  readonly hasEnough?: boolean;
  /** It has no records and asks for none, so another owner or a `close` need not wait for it. */
  readonly isIdle?: boolean;
  /** Whether a poll's list is outstanding, or is being filled. Absent for all other owners. */
  readonly hasList?: boolean;
}

/** The bound of a loop with `until`. */
export interface LoopBound {
  /** Sets the partition's `stopOffset`. */
  apply(state: PartitionState): void;
  /** Returns the activity of a partition that the bound holds back; else undefined. */
  activity(state: PartitionState): PartitionActivity | undefined;
  /** Call it when nothing is left to hand out. @throws the reason why the bound is out of reach */
  isReached(): boolean;
  /** Whether all records below the bound are known to be handed out. */
  readonly isHandedOut: boolean;
  /** Lifts the bound. */
  close(): void;
}

export interface DeliveryOptions {
  readonly reader: BatchReader;
  readonly expiry: Expiry | undefined;
  readonly clock: Pick<Clock, "defer">;
  readonly slicer: TimeSlicer;
  readonly work: RunningWork;
  /** An iteration begins: records are wanted. */
  onDemand(): void;
  /** Pauses the partitions when other members may own them, because this process was suspended. */
  checkSession(monotonicMs: number | undefined): void;
  /** A batch was taken: there is room in the buffer. */
  onTaken(): void;
  /** The loop waits, because the buffer has nothing that it may get. */
  onStarved(): void;
}

export class Delivery {
  readonly slicer: TimeSlicer;
  readonly work: RunningWork;
  #lastCommit: Promise<void> | undefined;
  readonly #options: DeliveryOptions;
  #owner: LoopOwner | undefined;
  #bound: LoopBound | undefined;
  /** They wait until nothing of some partitions is being worked on. */
  readonly #leavers = new Set<() => void>();
  #wake: (() => void) | undefined;
  #error: MillraceError | undefined;
  #isClosed = false;
  /** Ends the wait for the brokers' time, which is under way. */
  #timeWait: AbortSource | undefined;
  #isBoundReached = false;
  #areListsHeld = false;
  /** Handed out since timers and sockets last had a turn. */
  #turnBytes = 0;

  constructor(options: DeliveryOptions) {
    this.#options = options;
    this.slicer = options.slicer;
    this.work = options.work;
  }

  /** An iteration is under way. */
  get isWanted(): boolean {
    return this.#owner !== undefined && !this.#isClosed && this.#error === undefined;
  }

  /** The bound of the running loop. */
  get bound(): LoopBound | undefined {
    return this.#bound;
  }

  /** The commit of a `close`. Loops and runs end after it, because their program may then exit. */
  get lastCommit(): Promise<void> | undefined {
    return this.#lastCommit;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Whether the latest loop or run was given all records below its bound. */
  get isBoundReached(): boolean {
    return this.#isBoundReached;
  }

  get hasList(): boolean {
    return this.#owner?.hasList === true;
  }

  /** While it is true, a poll begins no list and adds nothing to one. */
  get areListsHeld(): boolean {
    return this.#areListsHeld;
  }

  set areListsHeld(areHeld: boolean) {
    this.#areListsHeld = areHeld;
    this.notify();
  }

  /** @throws MillraceError `INVALID_ARGUMENT` while another iteration is under way. */
  begin(owner: LoopOwner, createBound?: () => LoopBound): void {
    if (this.#owner === owner) {
      return;
    }
    this.#endIfIdle();
    if (this.#owner !== undefined) {
      throw new MillraceError(
        "INVALID_ARGUMENT",
        "the consumer is being iterated already; end that loop first, or commit the records of its last poll",
        { fatal: false },
      );
    }
    this.#owner = owner;
    this.#isBoundReached = false;
    // A run with a bound is no service: a handler may be waiting for its end.
    this.work.beginReading(createBound === undefined ? owner.kind : "loop");
    this.#bound = this.#isClosed ? undefined : createBound?.();
    this.#options.onDemand();
  }

  isOwner(owner: LoopOwner): boolean {
    return this.#owner === owner;
  }

  /** Ends its wait, too. */
  end(owner: LoopOwner): void {
    if (this.#owner === owner) {
      this.#owner = undefined;
      this.work.endReading();
      this.#liftBound();
      this.notify();
      this.checkLeavers();
    }
  }

  /**
   * Call it before a record is begun, and then look whether its partition is paused.
   * @param monotonicMs a reading of the monotonic clock, if no user's code has run since
   */
  checkSession(monotonicMs?: number): void {
    this.#options.checkSession(monotonicMs);
  }

  /** Marks the loop's current record as processed, at the user's request. */
  settle(): void {
    this.#owner?.settle?.();
  }

  /** Whether a loop or a run is at work on a record of this partition. */
  isBusy(state: PartitionState): boolean {
    return this.#owner?.holds(state) === true;
  }

  /** Returns the oldest call or body that is at work on this partition. */
  workIn(state: PartitionState): CurrentWork | undefined {
    return this.isBusy(state) ? this.#owner?.workIn(state) : undefined;
  }

  /**
   * Resolves when no record of these partitions is being worked on. They must be paused, so that
   * none is begun.
   */
  whenLeft(states: readonly PartitionState[]): Promise<void> {
    return this.#when(() => !states.some((state) => this.isBusy(state)));
  }

  /** Resolves when no poll's list is outstanding. */
  whenListIsDone(): Promise<void> {
    return this.#when(() => !this.hasList);
  }

  /** Resolves when no loop or run is under way. */
  whenEnded(): Promise<void> {
    return this.#when(() => this.#owner === undefined);
  }

  #when(isDone: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      const check = (): void => {
        if (isDone()) {
          this.#leavers.delete(check);
          resolve();
        }
      };
      this.#leavers.add(check);
      check();
    });
  }

  /** Some records are done. */
  checkLeavers(): void {
    if (this.#leavers.size > 0) {
      for (const check of this.#leavers) {
        check();
      }
    }
  }

  /** There may be something to hand out, or a reason to stop waiting. */
  notify(): void {
    const wake = this.#wake;
    this.#wake = undefined;
    wake?.();
  }

  fail(error: MillraceError): void {
    this.#error ??= error;
    this.notify();
  }

  /** Clears the consumer's failure once it has been handled. */
  recover(): void {
    this.#error = undefined;
  }

  close(lastCommit: Promise<void> | undefined): void {
    this.#lastCommit = lastCommit;
    this.#isClosed = true;
    this.#timeWait?.abort(undefined);
    this.#isBoundReached ||= this.#bound?.isHandedOut === true;
    this.#endIfIdle();
    this.#liftBound();
    this.notify();
  }

  /**
   * The next batch, as soon as there is one; undefined when there will be none: `signal` aborted,
   * `owner` ended or has reached its bound, or the consumer is closed. The same batch comes again
   * until the partition's position has passed it.
   * @throws MillraceError what ended the consumer, once nothing is left to hand out;
   *   `CORRUPT_RECORD`
   */
  async next(
    owner: LoopOwner,
    signal: AbortSignalLike | undefined,
  ): Promise<OpenBatch | undefined> {
    this.work.endBody();
    this.checkLeavers();
    const isOver = (): boolean =>
      this.#isClosed || this.#owner !== owner || signal?.aborted === true;
    while (!isOver()) {
      if (this.#turnBytes >= TURN_BYTES.limit) {
        await this.#nextTurn();
        continue;
      }
      const isHeld = (this.#areListsHeld && owner.hasList !== undefined) || this.#awaitsTime();
      const next = isHeld ? undefined : this.#options.reader.next();
      if (next === undefined && !this.#options.reader.tellGaps()) {
        if ((!isHeld && this.#isExhausted(owner)) || owner.hasEnough === true) {
          return undefined;
        }
        await this.#news(signal);
        continue;
      }
      this.#options.onTaken();
      const batch = next instanceof Promise ? await next : next;
      if (!this.#options.reader.tellGaps() && batch !== undefined && !isOver()) {
        this.#turnBytes += batch.sizeBytes;
        return batch;
      }
    }
    return undefined;
  }

  /** Whether another partition waits for its turn. */
  hasOtherThan(state: PartitionState): boolean {
    return this.#options.reader.hasOtherThan(state);
  }

  /** Whether the reader must give its batch back, to get it again when the record's expiry can be judged. */
  isInDoubt(record: ConsumerRecord): boolean {
    return this.#error === undefined && this.#options.expiry?.isInDoubt(record) === true;
  }

  /** A consumer that has failed may never learn the brokers' time. */
  #awaitsTime(): boolean {
    const { expiry } = this.#options;
    if (this.#error !== undefined || expiry?.lacksTime !== true) {
      return false;
    }
    if (this.#timeWait === undefined) {
      this.#timeWait = new AbortSource();
      void expiry.whenTimeIsKnown(this.#timeWait.signal).then(() => {
        this.#timeWait = undefined;
        this.#options.clock.defer(() => this.notify());
      });
    }
    return true;
  }

  /**
   * Call it when the buffer has nothing to hand out. Returns whether the bound is reached.
   * @throws MillraceError what ended the consumer
   */
  #isExhausted(owner: LoopOwner): boolean {
    if (this.#error !== undefined && owner.hasBacklog !== true) {
      throw this.#error;
    }
    this.#isBoundReached = this.#bound?.isReached() === true;
    if (!this.#isBoundReached) {
      this.#options.onStarved();
    }
    return this.#isBoundReached;
  }

  #endIfIdle(): void {
    if (this.#owner?.isIdle === true) {
      this.end(this.#owner);
    }
  }

  #liftBound(): void {
    this.#bound?.close();
    this.#bound = undefined;
  }

  #nextTurn(): Promise<void> {
    return new Promise((resolve) => {
      this.#options.clock.defer(() => {
        this.#turnBytes = 0;
        resolve();
      });
    });
  }

  /** Resolves at the next `notify`, or when `signal` aborts. */
  #news(signal: AbortSignalLike | undefined): Promise<void> {
    return new Promise((resolve) => {
      const done = (): void => {
        stopListening();
        resolve();
      };
      const stopListening = onAbort(signal, done);
      this.#wake = done;
    });
  }
}
