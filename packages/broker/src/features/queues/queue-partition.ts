// One share group's queue in a partition that this node leads: hands out records under locks, ends
// locks, and wakes waiting fetches in turn. It exists while a member uses it.

import { isMillraceError, MillraceError, type Offset } from "@millrace/protocol";
import { queueActions, SUSPECT_INTERRUPTIONS } from "@millrace/protocol/internal";
import type { ServerRuntime, Timer } from "@millrace/runtime";
import { jobClock } from "@millrace/runtime/internal";
import { BatchCursor, type OpenBatch } from "../../partitions/batch-cursor.js";
import type { Partition } from "../../partitions/partition.js";
import type { QueueGate } from "./control/queue-gate.js";
import type { ParkingPermit } from "./parking-permit.js";
import type { HeldQueue, QueueHolder } from "./queue-holder.js";
import { positionOf, windowOf } from "./queue-progress.js";
import type { QueueDefaults, QueueSettings } from "./queue-settings.js";
import { LEASE_MS, type QueueStore, type Snapshot } from "./queue-store.js";
import {
  culpritDelayMs,
  interrupted,
  lengthOf,
  type Offer,
  type QueueRange,
  type QueueWindow,
  type RangeState,
  type Span,
} from "./queue-window.js";
import { TakenRecords } from "./taken-records.js";

/** The outcomes of records, as the broker's metrics count them. */
export type QueueCounts = Record<
  | "delivered"
  | "accepted"
  | "released"
  | "postponed"
  | "rejected"
  | "lockExpired"
  | "dropped"
  | "deleted",
  number
>;

export interface QueuePartitionOptions {
  readonly runtime: ServerRuntime;
  readonly groupId: string;
  readonly partition: Partition;
  readonly settings: QueueSettings;
  readonly gate: QueueGate;
  readonly parking: ParkingPermit;
  readonly places: number;
  readonly store: QueueStore;
  readonly counts: QueueCounts;
  onClosed(): void;
}

export interface TakeLimits {
  readonly maxRecords: number;
  /** Only the first batch of a response may exceed it. */
  readonly maxBytes: number;
  /** False: `maxRecords` may be exceeded to finish a batch. */
  readonly isExact: boolean;
}

/** The unused part of a fetch's limits. */
interface PartitionLimits extends TakeLimits {
  /** The response has no records yet. */
  readonly isFirst: boolean;
}

interface Taking {
  readonly holder: QueueHolder;
  readonly taken: TakenRecords;
  /** The end of the new locks. */
  readonly untilMs: number;
  readonly limits: PartitionLimits;
}

/** An idle queue checks this often whether it was reset. */
const CONFIRMED_MS = 10_000;
const PAGES_LOST =
  "the queue's parked jobs were not stored whole, so all jobs from this offset on are delivered again";
const READ_AHEAD_BYTES = 256 * 1024;
const READ_BEHIND_BYTES = 32 * 1024;

export class QueuePartition implements HeldQueue {
  readonly partition: Partition;
  readonly gate: QueueGate;
  /** The parked fetches and their members, longest wait first. */
  readonly waiters = new Map<() => void, QueueHolder>();
  readonly #options: QueuePartitionOptions;
  readonly #holders = new Set<QueueHolder>();
  /** The locked suspects whose members have not begun them. A crash is not charged to these. */
  readonly #unbegun = new Set<Offset>();
  readonly #ahead: BatchCursor;
  readonly #behind: BatchCursor;
  readonly #unwatch: () => void;
  readonly #opened: Promise<void>;
  #window!: QueueWindow<QueueHolder>;
  #defaults!: QueueDefaults;
  #isOpen = false;
  #failure: MillraceError | undefined;
  #timer: { readonly timer: Timer; readonly atMs: number } | undefined;

  constructor(options: QueuePartitionOptions) {
    const { partition, runtime } = options;
    const { leaderEpoch } = partition;
    this.partition = partition;
    this.gate = options.gate;
    this.#options = options;
    this.#ahead = new BatchCursor(partition, runtime.compute, READ_AHEAD_BYTES);
    this.#behind = new BatchCursor(partition, runtime.compute, READ_BEHIND_BYTES);
    this.#unwatch = partition.watch(() => {
      if (partition.isRemoved || !partition.isLeading || partition.leaderEpoch !== leaderEpoch) {
        this.close(new MillraceError("NOT_LEADER_OR_FOLLOWER"));
      } else {
        this.wake();
      }
    });
    this.#opened = this.#open().catch((error: unknown) => this.#fail(error));
  }

  /** The state in memory; undefined while it loads. */
  get window(): QueueWindow<QueueHolder> | undefined {
    return this.#isOpen ? this.#window : undefined;
  }

  /** Returns the state. @throws MillraceError if the queue has closed */
  openWindow(): QueueWindow<QueueHolder> {
    this.#assertOpen();
    return this.#window;
  }

  /**
   * Makes the queue usable for the holder. Returns a promise if the coordinator must be asked. That
   * includes each holder's first use, because the group may have been reset while it had no
   * members.
   * @throws MillraceError (as a rejection) why the queue cannot be used at the moment
   */
  attach(holder: QueueHolder): Promise<void> | undefined {
    const nowMs = this.#options.runtime.clock.monotonicMs();
    const sinceMs = holder.queues.get(this);
    if (sinceMs === undefined) {
      holder.queues.set(this, nowMs);
      this.#holders.add(holder);
    }
    const neededMs = Math.max(sinceMs ?? nowMs, nowMs - CONFIRMED_MS);
    const isConfirmed = sinceMs !== undefined && this.#options.store.confirmedAtMs >= neededMs;
    return this.#isOpen && isConfirmed ? undefined : this.#confirm(neededMs);
  }

  detach(holder: QueueHolder): void {
    holder.queues.delete(this);
    this.#holders.delete(holder);
    const hadLocks = this.#isOpen && this.#releaseWhere((range) => range.holder === holder) > 0;
    if (this.#holders.size === 0) {
      void this.#closeWhenStored();
    } else if (hadLocks) {
      this.#storeLater();
    }
  }

  hasLocksOf(holder: QueueHolder): boolean {
    return this.window?.ranges.some((range) => range.holder === holder) === true;
  }

  /** Whether the holder's fetch would get a record, or pass over a gap. */
  hasWorkFor(holder: QueueHolder): boolean {
    const offer = this.#isOpen ? this.#offer(holder) : undefined;
    return offer !== undefined && !this.#isWithheld(offer, holder);
  }

  /** Returns the most records that the holder could lock, apart from the gate. */
  workFor(holder: QueueHolder): number {
    if (!this.hasWorkFor(holder)) {
      return 0;
    }
    const { next, ranges } = this.#window;
    const nowMs = this.#nowMs();
    return ranges
      .filter((range) => range.holder === undefined && range.untilMs <= nowMs)
      .reduce(
        (sum, range) => sum + lengthOf(range),
        Math.max(0, this.partition.highWatermark - next),
      );
  }

  /** Whether the holder's next record is a suspect. */
  hasSuspectFor(holder: QueueHolder): boolean {
    const offer =
      this.#isOpen && this.#window.releasedCount + this.#window.parked.count > 0
        ? this.#offer(holder)
        : undefined;
    return offer !== undefined && this.#isSuspect(offer, holder);
  }

  /**
   * Locks the oldest available records for the holder.
   * @throws MillraceError if the queue has closed, or the first record cannot be read
   */
  async take(holder: QueueHolder, limits: PartitionLimits): Promise<TakenRecords> {
    const { counts, settings } = this.#options;
    const taken = new TakenRecords(holder.isKafkaClient);
    let untilMs: number | undefined;
    while (taken.recordCount < limits.maxRecords && taken.sizeBytes < limits.maxBytes) {
      this.#assertOpen();
      this.#dropDeleted();
      const offer = this.gate.isPaused ? undefined : this.#offer(holder);
      // A response lists its offsets in order, so one that was released meanwhile waits.
      if (offer === undefined || offer.first <= taken.lastOffset || holder.isClosed) {
        break;
      }
      try {
        const batch = this.#batchAt(offer.first);
        if (batch instanceof Promise) {
          await batch;
          continue;
        }
        untilMs ??= this.#nowMs() + settings.lockMs;
        if (!this.#lock(batch, offer, { holder, limits, taken, untilMs })) {
          break;
        }
      } catch (error) {
        if (taken.recordCount > 0) {
          break;
        }
        // Retention may have deleted the batch while it was being read.
        if (offer.first >= this.partition.logStartOffset) {
          throw error;
        }
      }
    }
    this.#ahead.dropBefore(this.#window.next);
    if (this.#window.releasedCount === 0) {
      this.#behind.dropBefore(Number.POSITIVE_INFINITY);
    }
    counts.delivered += taken.recordCount;
    return taken;
  }

  /**
   * Applies one of `queueActions` to records within one range. Call `store` and `wake` afterwards.
   */
  settle(span: Span, holder: QueueHolder, action: number, delayMs = 0): void {
    const { counts, settings } = this.#options;
    const range = this.#window.find(span.first) as QueueRange<QueueHolder>;
    const { attempts } = range;
    this.#unbegun.delete(span.first);
    // A member that resumes its ended lock has not crashed.
    const resumes = range.holder === undefined && action !== queueActions.release;
    const interruptions = Math.max(0, range.interruptions - (resumes ? 1 : 0));
    const nowMs = this.#nowMs();
    let state: RangeState<QueueHolder> | undefined;
    if (action === queueActions.renew) {
      state = { attempts, interruptions, holder, untilMs: nowMs + settings.lockMs };
    } else if (action === queueActions.return || action === queueActions.postpone) {
      if (action === queueActions.return) {
        this.gate.giveBack(lengthOf(span));
      } else {
        counts.postponed += lengthOf(span);
      }
      state = {
        attempts: Math.max(0, attempts - 1),
        interruptions,
        holder: undefined,
        untilMs: nowMs + delayMs,
      };
    } else if (action === queueActions.release) {
      counts.released += lengthOf(span);
      state = this.#released({
        ...span,
        attempts,
        interruptions,
        holder,
        untilMs: nowMs + delayMs,
      });
    } else if (action === queueActions.accept) {
      counts.accepted += lengthOf(span);
    } else {
      counts.rejected += lengthOf(span);
      this.#window.outcomes.fail({ ...span, attempts });
    }
    this.#window.set(span, state);
    if (state !== undefined && state.untilMs > nowMs) {
      this.#wakeAt(state.untilMs);
    }
  }

  /**
   * Resolves when all changes so far are durable.
   * @throws MillraceError when the queue is no longer this leader's
   */
  store(): Promise<void> {
    return this.#options.store
      .write(() => this.#snapshot())
      .catch((error: unknown) => this.#fail(error));
  }

  /** Wakes the fetch that has waited longest, if there is work. That fetch wakes the next one. */
  wake(): boolean {
    const isAwaited = this.waiters.size > 0 && this.#isOpen && this.gate.isOpen;
    if (!isAwaited || this.#offer() === undefined) {
      return false;
    }
    for (const [wake, holder] of this.waiters) {
      if (this.hasWorkFor(holder)) {
        wake();
        return true;
      }
    }
    return false;
  }

  /** Forgets the locks. The next use loads the durable state again. */
  close(reason: MillraceError): void {
    if (this.#failure !== undefined) {
      return;
    }
    this.#failure = reason;
    this.#isOpen = false;
    this.#unwatch();
    this.#timer?.timer.cancel();
    this.#options.store.close(reason);
    this.#options.onClosed();
    for (const holder of this.#holders) {
      holder.queues.delete(this);
    }
    for (const wake of [...this.waiters.keys()]) {
      wake();
    }
  }

  async #open(): Promise<void> {
    const { partition, runtime, settings, store } = this.#options;
    let stored = await store.claim(null);
    while (stored.position === null) {
      const offset = await settings.startOffset(partition, stored.defaults, runtime.clock.nowMs());
      stored = await store.claim({ offset, progress: null });
    }
    this.#assertOpen();
    this.#defaults = stored.defaults;
    const { offset } = stored.position;
    this.#window = windowOf(stored.position, jobClock(runtime.clock), () =>
      this.#warn(PAGES_LOST, offset),
    );
    this.#window.places = this.#options.places;
    this.#isOpen = true;
    if (this.#window.next > partition.log.logEndOffset) {
      this.#window.truncateTo(partition.log.logEndOffset);
      this.#storeLater();
    }
    this.#onTime();
  }

  async #confirm(neededMs: number): Promise<void> {
    const { store } = this.#options;
    const wasOpen = this.#isOpen;
    await this.#opened;
    try {
      if (wasOpen) {
        do {
          await store.confirm();
        } while (store.confirmedAtMs < neededMs);
      }
    } catch (error) {
      // The locks stay while the coordinator is merely away.
      const isAway = isMillraceError(error) && error.retriable;
      if (isAway && error.code !== "FENCED_STATE_EPOCH") {
        throw error;
      }
      this.#fail(error);
    }
    this.#assertOpen();
  }

  /** Jobs are parked here, so that the window and the pages change in one write. */
  #snapshot(): Snapshot {
    const { parking, runtime, store } = this.#options;
    const { parked } = this.#window;
    if (!store.arePagesFull && parking.isGiven) {
      this.#window.park(this.#nowMs());
    }
    const { changes } = parked;
    const position = positionOf(this.#window, jobClock(runtime.clock));
    if (changes.length === 0) {
      return { position, onStored: () => undefined };
    }
    const onStored = (): void => {
      parked.stored(changes);
      if (this.#isOpen) {
        this.#wakeForParked(this.#nowMs());
        this.wake();
      }
    };
    return { position: { ...position, pages: changes }, onStored };
  }

  /** Brings due jobs into the window, and begins to park the delayed jobs of a full one. */
  #moveJobs(): void {
    const { parking, store } = this.#options;
    const nowMs = this.#nowMs();
    if (this.#window.parked.count > 0) {
      this.#window.recall(nowMs);
      this.#wakeForParked(nowMs);
      if (this.#window.parked.needsWrite) {
        this.#storeLater();
      }
    }
    if (!store.arePagesFull && this.#window.needsParking(nowMs)) {
      if (parking.isGiven) {
        this.#storeLater();
      } else {
        parking.request();
      }
    }
  }

  /** A job that is due already waits for room or for a write, and both wake the queue. */
  #wakeForParked(nowMs: number): void {
    const { nextDueMs } = this.#window.parked;
    if (nextDueMs > nowMs) {
      this.#wakeAt(nextDueMs);
    }
  }

  #offer(holder?: QueueHolder): Offer | undefined {
    const { settings } = this.#options;
    this.#moveJobs();
    const end = this.partition.readableEnd(settings.isolation(this.#defaults));
    const offer = this.#window.offer(this.#nowMs(), end, settings.locksMax, holder?.skipsSuspects);
    // The end of the download wakes the queue.
    return offer && this.partition.wholeLog.prepare(offer.first) === "loading" ? undefined : offer;
  }

  /**
   * A suspect comes alone, so that a crash is charged to its culprit. As in Kafka, so does the last
   * delivery to one of its clients.
   */
  #isSuspect({ attempts, interruptions }: Offer, { isKafkaClient }: QueueHolder): boolean {
    const isLast = isKafkaClient && attempts + 1 >= this.#options.settings.deliveryLimit;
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

  /** Returns the batch of an offset, or a promise if the lease or the batch has to be fetched. */
  #batchAt(offset: Offset): OpenBatch | Promise<void> {
    const { settings, store } = this.#options;
    const leaseFromMs = this.#options.runtime.clock.monotonicMs() - LEASE_MS;
    if (store.confirmedAtMs <= leaseFromMs) {
      return this.#confirm(leaseFromMs);
    }
    const cursor = offset < this.#window.next ? this.#behind : this.#ahead;
    return cursor.at(offset, settings.isolation(this.#defaults));
  }

  /**
   * Locks the first records of the offer, or finishes the gap with which it begins. Returns false
   * if the response cannot take these records.
   */
  #lock(batch: OpenBatch, offer: Offer, { holder, limits, taken, untilMs }: Taking): boolean {
    const { attempts, first, interruptions, last, room } = offer;
    const { header, offsets } = batch;
    const from = batch.indexOf(first);
    const present: Offset = offsets[from] ?? header.lastOffset + 1;
    if (present > first) {
      this.#window.set({ first, last: Math.min(present - 1, last) }, undefined);
      return true;
    }
    const wanted = limits.isExact ? limits.maxRecords - taken.recordCount : room;
    const isFirst = limits.isFirst && taken.recordCount === 0;
    const isSuspect = this.#isSuspect(offer, holder);
    if (isFirst ? this.#isWithheld(offer, holder) : isSuspect || holder.tookSuspect) {
      return false;
    }
    const most = isSuspect ? 1 : Math.min(wanted, room, last - first + 1);
    let count = 1;
    while (count < most && offsets[from + count] === first + count) {
      count += 1;
    }
    const part = { from, to: from + count };
    if (!isFirst && taken.responseBytesWith(batch, part) > limits.maxBytes) {
      return false;
    }
    const state = { attempts: attempts + 1, interruptions, holder, untilMs };
    this.#window.set({ first, last: first + count - 1 }, state);
    taken.add(batch, part, { attempt: state.attempts, interruptions });
    holder.tookSuspect = isSuspect;
    if (isSuspect && holder.confirmsSuspects) {
      this.#unbegun.add(first);
    }
    this.#wakeAt(untilMs);
    return true;
  }

  /** Returns the range without its lock; undefined if it is dropped at the delivery limit. */
  #released(range: QueueRange<QueueHolder>): QueueRange<QueueHolder> | undefined {
    const { counts, settings } = this.#options;
    if (range.holder?.isKafkaClient === true && range.attempts >= settings.deliveryLimit) {
      counts.dropped += lengthOf(range);
      this.#window.outcomes.fail(range);
      this.#warn("records reached share.delivery.count.limit and are dropped", range.first);
      return undefined;
    }
    return { ...range, holder: undefined };
  }

  /** Ends the locks that pass `test`. Returns the number of their records. */
  #releaseWhere(test: (range: QueueRange<QueueHolder>) => boolean): number {
    const nowMs = this.#nowMs();
    const before = this.#window.lockedCount;
    this.#window.update((range) => {
      if (range.holder === undefined || !test(range)) {
        return range;
      }
      if (this.#unbegun.delete(range.first)) {
        return { ...range, attempts: range.attempts - 1, holder: undefined, untilMs: nowMs };
      }
      const interruptions = interrupted(range);
      const untilMs = nowMs + culpritDelayMs(interruptions);
      if (untilMs > nowMs) {
        this.#wakeAt(untilMs);
      }
      return this.#released({ ...range, interruptions, untilMs });
    });
    this.wake();
    return before - this.#window.lockedCount;
  }

  #dropDeleted(): void {
    const { start } = this.#window;
    const count = this.#window.dropBefore(this.partition.logStartOffset);
    if (count > 0) {
      this.#options.counts.deleted += count;
      this.#warn(`the topic deleted ${count} records before the queue finished them`, start);
      this.#storeLater();
    }
  }

  #wakeAt(atMs: number): void {
    if (atMs < (this.#timer?.atMs ?? Number.POSITIVE_INFINITY)) {
      this.#timer?.timer.cancel();
      const delayMs = Math.max(0, Math.ceil(atMs - this.#nowMs()));
      const timer = jobClock(this.#options.runtime.clock).setTimer(delayMs, () => this.#onTime());
      this.#timer = { timer, atMs };
    }
  }

  /** A lock or a delay may have ended. */
  #onTime(): void {
    const nowMs = this.#nowMs();
    this.#timer = undefined;
    const expired = this.#releaseWhere(({ untilMs }) => untilMs <= nowMs);
    if (expired > 0) {
      this.#options.counts.lockExpired += expired;
      this.#storeLater();
    }
    const times = this.#window.ranges.map(({ untilMs }) => untilMs);
    this.#wakeAt(Math.min(...times.filter((untilMs) => untilMs > nowMs)));
    this.#wakeForParked(nowMs);
  }

  async #closeWhenStored(): Promise<void> {
    try {
      await this.#opened;
      await this.store();
    } catch {
      // The failure has closed the queue.
    }
    if (this.#holders.size === 0) {
      this.close(new MillraceError("FENCED_STATE_EPOCH"));
    }
  }

  #storeLater(): void {
    // A failure closes the queue, which loses only attempt counts.
    this.store().catch(() => undefined);
  }

  #fail(error: unknown): never {
    this.close(
      isMillraceError(error)
        ? error
        : new MillraceError("UNKNOWN_SERVER_ERROR", String(error), { cause: error }),
    );
    throw error;
  }

  #assertOpen(): void {
    if (this.#failure !== undefined) {
      throw this.#failure;
    }
  }

  #warn(message: string, offset: Offset): void {
    const { groupId: group, partition: place, runtime } = this.#options;
    runtime.logger.warn({ group, topic: place.topic, partition: place.partition, offset }, message);
  }

  /** Returns the time of locks and delays. The lease has the ordinary clock. */
  #nowMs(): number {
    return jobClock(this.#options.runtime.clock).monotonicMs();
  }
}
