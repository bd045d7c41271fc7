// Reads the records that the queue's order offers (next-job/), and locks them for a member.

import type { Offset } from "@millrace/protocol";
import { SUSPECT_INTERRUPTIONS } from "@millrace/protocol";
import { Budget, jobClock } from "@millrace/runtime";
import { BatchCursor, type OpenBatch } from "../../../partitions/batch-cursor.js";
import type { Partition } from "../../../partitions/partition.js";
import { stateOf } from "../jobs/job-states.js";
import type { QueueHolder } from "../jobs/queue-holder.js";
import { lengthOf, type Offer, type QueueWindow } from "../jobs/queue-window.js";
import { changeJobs, completeRemoval } from "../jobs/transitions.js";
import { type JobOrder, plainOrder, type RecordAt } from "../next-job/job-order.js";
import type { KeyLimit } from "../next-job/key-limit.js";
import type { QueueParking } from "../next-job/queue-parking.js";
import { Replacements } from "../next-job/replacements.js";
import type { OpenQueue } from "../open-queue.js";
import { LEASE_MS } from "../storage/queue-store.js";
import type { QueueLocks } from "./queue-locks.js";
import { TakenRecords } from "./taken-records.js";

export interface TakeLimits {
  readonly maxRecords: number;
  /** Only the first batch of a response may exceed it. */
  readonly maxBytes: number;
  /** False: `maxRecords` may be exceeded to finish a batch. */
  readonly isExact: boolean;
}

/** The unused part of a fetch's limits. */
export interface PartitionLimits extends TakeLimits {
  /** The response has no records yet. */
  readonly isFirst: boolean;
}

interface Parts {
  readonly locks: QueueLocks;
  readonly parking: QueueParking;
  readonly keyLimit: KeyLimit;
  readonly ranking: JobOrder;
}

interface Taking {
  readonly holder: QueueHolder;
  readonly taken: TakenRecords;
  /** The end of the new locks. */
  readonly untilMs: number;
  /** Their start, by the wall clock. */
  readonly startedAt: number;
  readonly limits: PartitionLimits;
}

const READ_AHEAD_BYTES = new Budget("queue.ahead.bytes", 256 * 1024);
const READ_BEHIND_BYTES = new Budget("queue.behind.bytes", 32 * 1024);
const UNSTORED_GAPS_MAX = 500;

export class QueueDelivery {
  /** The position of the next job at the last look, if only the object store has it. */
  remotePosition: { readonly partition: Partition; readonly offset: Offset } | undefined;
  readonly #queue: OpenQueue;
  readonly #partition: Partition;
  readonly #window: QueueWindow<QueueHolder>;
  readonly #parts: Parts;
  readonly #keyLimit: KeyLimit;
  readonly #plain: JobOrder;
  readonly #replacements: Replacements;
  /** Reads the records that were never delivered. */
  readonly #ahead: BatchCursor;
  /** Reads the records that are delivered again. */
  readonly #behind: BatchCursor;
  /** The offsets passed without a delivery, such as transaction markers, since that was last stored. */
  #unstoredGaps = 0;

  constructor(queue: OpenQueue, parts: Parts) {
    const { partition, runtime, window } = queue;
    this.#queue = queue;
    this.#partition = partition;
    this.#window = window;
    this.#parts = parts;
    this.#keyLimit = parts.keyLimit;
    this.#plain = plainOrder(window, parts.keyLimit);
    this.#replacements = new Replacements(queue);
    this.#ahead = new BatchCursor(partition, runtime.compute, READ_AHEAD_BYTES.limit);
    this.#behind = new BatchCursor(partition, runtime.compute, READ_BEHIND_BYTES.limit);
  }

  /** Whether any member could get a record. */
  get hasWork(): boolean {
    return this.#offer() !== undefined;
  }

  /** The reason why the waiting jobs do not start, while the queue is not paused. */
  get obstacle(): "awaiting-worker" | "blocked" | "limited" {
    const { awaitsClaims, gate } = this.#queue;
    if (this.hasWork) {
      return gate.isShortOfPermits ? "limited" : "awaiting-worker";
    }
    if (awaitsClaims() || this.remotePosition !== undefined) {
      return "blocked";
    }
    const { isFull, lockedCount } = this.#window;
    const awaitsJobs = this.#keyLimit.isSet || this.#replacements.areWaiting;
    const isLimited = isFull || lockedCount >= this.#locksMax || awaitsJobs;
    // Otherwise the order is being prepared, which takes a moment.
    return isLimited ? "limited" : "awaiting-worker";
  }

  /** Whether the holder's fetch would get a record, or pass over a gap. */
  hasWorkFor(holder: QueueHolder): boolean {
    const offer = this.#offer(holder);
    return offer !== undefined && !this.#isWithheld(offer, holder);
  }

  /** Returns the most records that the holder could lock, apart from the gate. */
  workFor(holder: QueueHolder): number {
    if (!this.hasWorkFor(holder)) {
      return 0;
    }
    const { next, ranges } = this.#window;
    const nowMs = this.#queue.nowMs();
    return ranges
      .filter((range) => stateOf(range, nowMs) === "waiting")
      .reduce(
        (sum, range) => sum + lengthOf(range),
        this.#order.parkedWork + Math.max(0, this.#partition.highWatermark - next),
      );
  }

  /** Whether the holder's next record is a suspect. */
  hasSuspectFor(holder: QueueHolder): boolean {
    const offer =
      this.#window.releasedCount + this.#window.parked.count > 0 ? this.#offer(holder) : undefined;
    return offer !== undefined && this.#isSuspect(offer, holder);
  }

  /**
   * Locks the oldest available records for the holder, or those with the lowest priority.
   * @throws MillraceError if the queue has closed, or the first record cannot be read
   */
  take(holder: QueueHolder, limits: PartitionLimits): Promise<TakenRecords> {
    const take = (isReady: boolean): Promise<TakenRecords> | TakenRecords =>
      isReady ? this.#take(holder, limits) : new TakenRecords(holder.isKafkaClient);
    return this.#order.catchUp?.().then(take) ?? this.#take(holder, limits);
  }

  async #take(holder: QueueHolder, limits: PartitionLimits): Promise<TakenRecords> {
    const { counts } = this.#queue;
    const taken = new TakenRecords(holder.isKafkaClient);
    let taking: Taking | undefined;
    while (taken.recordCount < limits.maxRecords && taken.sizeBytes < limits.maxBytes) {
      this.#queue.assertOpen();
      this.dropDeleted();
      const offer = this.#queue.gate.values.paused ? undefined : this.#offer(holder);
      // A response lists its offsets in order, so one that was released meanwhile waits. So does an
      // older job of the next priority, and every worker thus starts its jobs in the right order.
      if (offer === undefined || offer.first <= taken.lastOffset || holder.isClosed) {
        break;
      }
      try {
        // The limit per key must know the keys of all locks before the next one is taken.
        const batch = this.readLockedKeys() ?? this.#preparedBatchAt(offer.first);
        if (batch instanceof Promise) {
          await batch;
          continue;
        }
        taking ??= { holder, limits, taken, ...this.#lockTimes() };
        if (!this.#serve(batch, offer, taking)) {
          break;
        }
      } catch (error) {
        if (taken.recordCount > 0) {
          break;
        }
        // Retention may have deleted the batch while it was being read.
        if (offer.first >= this.#partition.logStartOffset) {
          throw error;
        }
      }
    }
    this.#freeBatches();
    counts.delivered += taken.recordCount;
    return this.#whenSendable(taken);
  }

  /** A worker gets a replacement only when the end of the jobs that it replaces is durable. */
  #whenSendable(taken: TakenRecords): Promise<TakenRecords> | TakenRecords {
    const replacements = this.#replacements;
    return replacements.needWrite(taken.acquired) ? replacements.store().then(() => taken) : taken;
  }

  #freeBatches(): void {
    this.#ahead.dropBefore(this.#window.next);
    if (this.#window.releasedCount + this.#window.parked.subqueues.size === 0) {
      this.#behind.dropBefore(Number.POSITIVE_INFINITY);
    }
  }

  /**
   * Gives the limit per key the keys of the locks that it has not seen taken. Returns a promise after
   * which to call again, if a batch has to be fetched.
   */
  readLockedKeys(): Promise<void> | undefined {
    const keyLimit = this.#keyLimit;
    for (;;) {
      const offset = keyLimit.isSet ? keyLimit.unreadLock() : undefined;
      if (offset === undefined) {
        return undefined;
      }
      const batch = offset < this.#partition.logStartOffset ? undefined : this.#batchAt(offset);
      if (batch instanceof Promise) {
        return batch;
      }
      keyLimit.learn(batch?.record(offset)?.key);
    }
  }

  get #order(): JobOrder {
    return this.#queue.gate.values.prioritized ? this.#parts.ranking : this.#plain;
  }

  get #locksMax(): number {
    const { gate, settings } = this.#queue;
    return Math.min(settings.locksMax, gate.values.maxRunning ?? Number.POSITIVE_INFINITY);
  }

  #offer(holder?: QueueHolder): Offer | undefined {
    this.remotePosition = undefined;
    if (this.#queue.awaitsClaims()) {
      return undefined;
    }
    const nowMs = this.#queue.nowMs();
    this.#replacements.resume(nowMs);
    this.#parts.parking.moveJobs(nowMs);
    const end = this.#partition.readableEnd(this.#queue.isolation());
    this.#keyLimit.update(nowMs, end);
    const offer = this.#order.offer(nowMs, end, this.#locksMax, holder?.skipsSuspects);
    if (offer === undefined || this.#keyLimit.isStuckAt(offer.first)) {
      return undefined;
    }
    const [partition, offset] = [this.#partition, offer.first];
    this.remotePosition = partition.wholeLog.isRemote(offset) ? { partition, offset } : undefined;
    // The end of the download wakes the queue.
    return partition.wholeLog.needsDownload(offset) ? undefined : offer;
  }

  /**
   * A suspect comes alone, so that a crash is charged to its culprit. As in Kafka, so does the last
   * delivery to one of its clients.
   */
  #isSuspect({ attempts, interruptions }: Offer, { isKafkaClient }: QueueHolder): boolean {
    const isLast = isKafkaClient && attempts + 1 >= this.#queue.settings.deliveryLimit;
    return isLast || interruptions >= SUSPECT_INTERRUPTIONS;
  }

  /**
   * Kafka's clients fetch ahead, so they hold a suspect only beside no other record. The SDK keeps
   * that rule itself, across all leaders.
   */
  #isWithheld(offer: Offer, holder: QueueHolder): boolean {
    return (
      holder.isKafkaClient &&
      (holder.tookSuspect || this.#isSuspect(offer, holder)) &&
      holder.hasLocks
    );
  }

  #lockTimes(): Pick<Taking, "startedAt" | "untilMs"> {
    const { runtime, settings } = this.#queue;
    const startedAt = Math.floor(jobClock(runtime.clock).nowMs());
    return { startedAt, untilMs: this.#queue.nowMs() + settings.lockMs };
  }

  /** Returns the batch of an offset, or a promise if the lease or the batch has to be fetched. */
  #batchAt(offset: Offset): OpenBatch | Promise<void> {
    const { runtime, store } = this.#queue;
    const leaseFromMs = runtime.clock.monotonicMs() - LEASE_MS;
    if (store.confirmedAtMs <= leaseFromMs) {
      return this.#queue.confirm(leaseFromMs);
    }
    const cursor = offset < this.#window.next ? this.#behind : this.#ahead;
    return cursor.at(offset, this.#queue.isolation());
  }

  #preparedBatchAt(offset: Offset): OpenBatch | Promise<void> {
    const batch = this.#batchAt(offset);
    return batch instanceof Promise ? batch : (this.#replacements.prepare(batch, offset) ?? batch);
  }

  #serve(batch: OpenBatch, offer: Offer, taking: Taking): boolean {
    const recordAt: RecordAt = (offset) =>
      offset === offer.first || this.#behind.has(offset)
        ? this.#loadedBatchAt(offset, batch)?.record(offset)
        : undefined;
    return this.#order.serve(offer, () => this.#lock(batch, offer, taking), recordAt);
  }

  /**
   * Locks the first records of the offer, or passes over them: a gap, a removed or replaced job, or
   * jobs that wait for others. Returns false if the response cannot take these records.
   */
  #lock(batch: OpenBatch, offer: Offer, taking: Taking): boolean {
    const { first, last } = offer;
    const { header, offsets } = batch;
    const present: Offset = offsets[batch.indexOf(first)] ?? header.lastOffset + 1;
    if (present > first) {
      const gap = { first, last: Math.min(present - 1, last) };
      changeJobs(this.#window, gap, { event: "skip" });
      this.#passedGap(lengthOf(gap));
      return true;
    }
    return (
      this.#passRemoved(batch, first) ||
      this.#replacements.passOver(first) ||
      this.#lockJobs(batch, offer, taking)
    );
  }

  /** Goes on with `#lock`, for an offer that begins with a job. */
  #lockJobs(batch: OpenBatch, offer: Offer, taking: Taking): boolean {
    const { holder, limits, startedAt, taken, untilMs } = taking;
    const { attempts, first, interruptions, last, room } = offer;
    const from = batch.indexOf(first);
    const wanted = limits.isExact ? limits.maxRecords - taken.recordCount : room;
    const isFirst = limits.isFirst && taken.recordCount === 0;
    const isSuspect = this.#isSuspect(offer, holder);
    if (isFirst ? this.#isWithheld(offer, holder) : isSuspect || holder.tookSuspect) {
      return false;
    }
    const most = isSuspect ? 1 : Math.min(wanted, room, last - first + 1);
    let count = this.#countNeighbours(batch, from, most);
    const keys = this.#keyLimit.isSet
      ? this.#keyLimit.admit(batch, { first, last: first + count - 1 })
      : undefined;
    count = keys?.length ?? count;
    if (count === 0) {
      this.#holdBack(offer, batch);
      return true;
    }
    const part = { from, to: from + count };
    if (!isFirst && taken.responseBytesWith(batch, part) > limits.maxBytes) {
      return false;
    }
    if (!this.#replacements.start(first)) {
      return true;
    }
    this.#keyLimit.deliveredNew(first === this.#window.next ? count : 0);
    const span = { first, last: first + count - 1 };
    changeJobs(this.#window, span, { event: "deliver", holder, untilMs, startedAt });
    taken.add(batch, part, { attempt: attempts + 1, interruptions });
    holder.tookSuspect = isSuspect;
    if (isSuspect && holder.confirmsSuspects) {
      this.#parts.locks.awaitStart(first);
    }
    this.#queue.wakeAt(untilMs);
    if (keys !== undefined) {
      this.#keyLimit.locked(first, keys);
      // The next fetch may come only when a job of this key has ended. It would find the key below its
      // limit each time, and never get past the key's backlog.
      this.#holdBack({ ...offer, first: first + count }, batch);
    }
    return true;
  }

  #holdBack(offer: Offer, batch: OpenBatch): void {
    this.#passedGap(this.#keyLimit.holdBack(offer, (offset) => this.#loadedBatchAt(offset, batch)));
  }

  /** Counts up to `most` records from index `from` on, until a gap, a removed job or a replacement. */
  #countNeighbours(batch: OpenBatch, from: number, most: number): number {
    const { pending } = this.#window.removed;
    const { offsets } = batch;
    const first = offsets[from] as Offset;
    let count = 1;
    while (
      count < most &&
      offsets[from + count] === first + count &&
      !pending.has(first + count) &&
      this.#replacements.isPlain(batch, first + count)
    ) {
      count += 1;
    }
    return count;
  }

  /** Finishes the job, and returns true, if a user has removed it. */
  #passRemoved(batch: OpenBatch, offset: Offset): boolean {
    const { removed } = this.#window;
    const record = removed.pending.has(offset) ? batch.record(offset) : undefined;
    if (record === undefined || !removed.isPendingFor(record)) {
      return false;
    }
    completeRemoval(this.#window, offset);
    this.#passedGap(1);
    return true;
  }

  /** Returns the batch of an offset at or behind `current`, unless it has to be fetched first. */
  #loadedBatchAt(offset: Offset, current: OpenBatch): OpenBatch | undefined {
    const batch = offset <= current.header.lastOffset ? current : this.#batchAt(offset);
    if (batch instanceof Promise) {
      // `take` asks for the batch next, and meets any failure itself.
      batch.catch(() => undefined);
      return undefined;
    }
    return batch;
  }

  /** A new leader takes claims only near the stored state, so long gaps must be stored as finished. */
  #passedGap(length: number): void {
    this.#unstoredGaps += length;
    if (this.#unstoredGaps > UNSTORED_GAPS_MAX) {
      this.#unstoredGaps = 0;
      this.#queue.storeLater();
    }
  }

  /** Finishes the records that the log has deleted, and counts them. */
  dropDeleted(): void {
    const { start } = this.#window;
    const count = this.#window.dropBefore(this.#partition.logStartOffset);
    if (count > 0) {
      this.#queue.counts.deleted += count;
      this.#queue.warn(`the topic deleted ${count} records before the queue finished them`, start);
      this.#queue.storeLater();
    }
  }
}
