// The two ways to read in a loop: record by record, and batch by batch. A delivered record counts
// as processed when the next is requested; leaving the loop leaves the last one unprocessed. While
// a batch is at hand, a record costs a resolved promise and no more.

import { abortedError } from "@millrace/client-core";
import type { AbortSignalLike } from "@millrace/runtime";
import { stopReasons } from "../attempts/stop-reasons.js";
import type { ConsumerBatch } from "../consumer-batch.js";
import type { ConsumerRecord } from "../consumer-record.js";
import type { PartitionState } from "../partitions/partition-state.js";
import type { OpenBatch } from "./batch-reader.js";
import type { CurrentWork, Delivery, IterationOptions, LoopBound, LoopOwner } from "./delivery.js";

export interface LoopOptions extends IterationOptions {
  /** Called when the loop starts; undefined for a loop without `until`. */
  readonly createBound: (() => LoopBound) | undefined;
  /** Called within the first request for a record, which fails if it throws. */
  readonly onFirstRequest: (() => void) | undefined;
}

/**
 * Keeps calls of `next` that do not wait for each other in order, and the iteration's end final.
 */
abstract class Iteration<T> implements AsyncIterableIterator<T>, LoopOwner {
  readonly kind = "loop";
  protected readonly delivery: Delivery;
  readonly #signal: AbortSignalLike | undefined;
  readonly #createBound: LoopOptions["createBound"];
  #onFirstRequest: (() => void) | undefined;
  /** Calls of `next` that are not answered, and the last of them. */
  #waitingCount = 0;
  #last: Promise<unknown> = Promise.resolve();
  #isDone = false;

  constructor(delivery: Delivery, options: LoopOptions) {
    this.delivery = delivery;
    this.#signal = options.signal;
    this.#createBound = options.createBound;
    this.#onFirstRequest = options.onFirstRequest;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  next(): Promise<IteratorResult<T, undefined>> {
    if (this.#waitingCount === 0 && !this.delivery.slicer.isSpent()) {
      try {
        const value = this.#advance();
        if (value !== undefined) {
          return Promise.resolve({ done: false, value });
        }
      } catch (error) {
        this.#end();
        return Promise.reject(error);
      }
    }
    try {
      this.#onFirstRequest?.();
    } catch (error) {
      return Promise.reject(error);
    }
    this.#onFirstRequest = undefined;
    return this.#queue();
  }

  /** Called by `break` and by a throw in the loop's body. */
  async return(): Promise<IteratorResult<T, undefined>> {
    this.#end();
    await this.delivery.lastCommit;
    return { done: true, value: undefined };
  }

  settle(): void {
    this.processed();
  }

  workIn(): CurrentWork {
    return { sinceMs: this.delivery.slicer.sliceStartMs };
  }

  abstract holds(state: PartitionState): boolean;
  protected abstract open(batch: OpenBatch): void;
  /**
   * The value handed out last is processed: the next one is asked for, or the user has committed.
   */
  protected abstract processed(): void;
  /** The next value of the open batch; undefined when it is used up, or counts no more. */
  protected abstract take(): T | undefined;

  #advance(): T | undefined {
    if (this.#isDone) {
      return undefined;
    }
    this.processed();
    if (this.#signal?.aborted === true || this.delivery.isClosed) {
      return undefined;
    }
    this.delivery.checkSession();
    const value = this.take();
    if (value !== undefined) {
      this.delivery.work.beginBody();
    }
    return value;
  }

  /** Waits for a batch, after the calls of `next` that came before. */
  #queue(): Promise<IteratorResult<T, undefined>> {
    const isFirst = this.#waitingCount++ === 0;
    const step = (): Promise<IteratorResult<T, undefined>> => this.#step();
    const result = isFirst ? this.#step() : this.#last.then(step, step);
    this.#last = result;
    return result;
  }

  async #step(): Promise<IteratorResult<T, undefined>> {
    try {
      while (!this.#isDone) {
        this.delivery.begin(this, this.#createBound);
        if (this.delivery.slicer.isSpentNow()) {
          this.processed();
          await this.delivery.slicer.next();
          continue;
        }
        const value = this.#advance();
        if (value !== undefined) {
          return { done: false, value };
        }
        const batch = await this.delivery.next(this, this.#signal);
        if (batch === undefined) {
          break;
        }
        this.open(batch);
      }
    } catch (error) {
      this.#end();
      throw error;
    } finally {
      this.#waitingCount--;
    }
    const signal = this.#signal?.aborted === true ? this.#signal : undefined;
    const wasLeft = this.#isDone || signal !== undefined;
    const isBounded = this.#createBound !== undefined;
    const isCutShort = isBounded && !this.#isDone && !this.delivery.isBoundReached;
    const end = await this.return();
    if (isCutShort && signal !== undefined) {
      throw abortedError(signal);
    }
    if (isCutShort) {
      await this.delivery.work.beforeUnfinishedEnd();
      throw stopReasons.unfinished();
    }
    if (!wasLeft) {
      await this.delivery.work.confirmEnd({ isBounded });
    }
    return end;
  }

  #end(): void {
    this.#isDone = true;
    this.delivery.end(this);
  }
}

/**
 * The records that a partition gives in a row at a loop's start, while others wait. Later turns are
 * longer, because a batch that is left in its middle has to be opened again.
 */
const FIRST_TURN_RECORDS = 100;

/** `for await (const record of consumer)` */
export class RecordIteration extends Iteration<ConsumerRecord> {
  #open: OpenBatch | undefined;
  #records: Iterator<ConsumerRecord> | undefined;
  /** Offset behind the record handed out last. */
  #handedOut = -1;
  /** The records handed out so far, and their number when the open batch's turn ends. */
  #count = 0;
  #turnEnd = 0;

  holds(state: PartitionState): boolean {
    return (
      this.#open?.state === state &&
      this.#open.generation === state.generation &&
      state.processedPosition < this.#handedOut
    );
  }

  override workIn(): CurrentWork {
    return { ...super.workIn(), offset: this.#handedOut - 1 };
  }

  protected open(batch: OpenBatch): void {
    this.#open = batch;
    this.#records = batch.batch[Symbol.iterator]();
    this.#handedOut = -1;
    this.#beginTurn();
  }

  #beginTurn(): void {
    this.#turnEnd = this.#count + Math.max(FIRST_TURN_RECORDS, Math.floor(this.#count / 2));
  }

  #keepsTurn(state: PartitionState): boolean {
    if (this.#count < this.#turnEnd) {
      return true;
    }
    this.#beginTurn();
    return !this.delivery.hasOtherThan(state);
  }

  protected processed(): void {
    const open = this.#open;
    if (open !== undefined && open.generation === open.state.generation) {
      open.state.processed(this.#handedOut);
    }
  }

  protected take(): ConsumerRecord | undefined {
    const open = this.#open;
    if (open === undefined) {
      return undefined;
    }
    const { batch, generation, state } = open;
    if (generation === state.generation && !state.isPaused && this.#keepsTurn(state)) {
      const result = this.#records?.next();
      // A listener of a skipped record may have called `seek`.
      if (generation !== state.generation) {
        return undefined;
      }
      if (result?.done === false) {
        if (this.delivery.isInDoubt(result.value)) {
          this.#open = undefined;
          return undefined;
        }
        this.#count++;
        this.#handedOut = result.value.offset + 1;
        state.handedOut(this.#handedOut);
        return result.value;
      }
      // Offsets that compaction left empty at the batch's end.
      state.handedOut(batch.lastOffset + 1);
      state.processed(batch.lastOffset + 1);
    }
    this.#open = undefined;
    return undefined;
  }
}

/** `for await (const batch of consumer.batches())` */
export class BatchIteration extends Iteration<ConsumerBatch> {
  #next: OpenBatch | undefined;
  #last: OpenBatch | undefined;

  holds(state: PartitionState): boolean {
    return this.#last?.state === state && this.#last.generation === state.generation;
  }

  protected open(batch: OpenBatch): void {
    this.#next = batch;
  }

  protected processed(): void {
    const last = this.#last;
    if (last !== undefined && last.generation === last.state.generation) {
      last.state.processed(last.batch.lastOffset + 1);
    }
    this.#last = undefined;
  }

  protected take(): ConsumerBatch | undefined {
    const next = this.#next;
    this.#next = undefined;
    if (next === undefined || next.generation !== next.state.generation || next.state.isPaused) {
      return undefined;
    }
    this.#last = next;
    next.state.handedOut(next.batch.lastOffset + 1);
    return next.batch;
  }
}
