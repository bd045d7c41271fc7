// Enforces `maxRunningPerKey` in one partition of a queue.
//
// Before a job is locked, its key is read. If the key is at its limit, the job is *held back*: it is
// parked with the hash of its key, and takes no place in the window. The queue thus passes over any
// backlog of one key, and a new leader need not read that backlog again. When the key is below its
// limit, its oldest jobs return to the window as released ones.
//
// Invariants, of which `locked` asserts the first two:
//   1. The running jobs of each key are counted from the window's locks, again after each change of
//      the window. No count is kept apart from them, so no slot can leak.
//   2. No job is locked while the key of another lock is unknown, as after a worker's claim.
//   3. A new job never overtakes a job of its key that is held back. `mustWait` decides that for the
//      plain and the ranked order.
//
// Jobs that return and new jobs take turns, so that busy keys starve no other key.
//
// Keys are compared by a hash of 35 bits. Two keys with the same hash share one limit.

import { murmur2, type Offset } from "@millrace/protocol";
import { assertInvariant } from "@millrace/runtime";
import type { OpenBatch } from "../../../partitions/batch-cursor.js";
import { PAGE_OFFSETS } from "../jobs/job-page.js";
import type { ParkedRange } from "../jobs/parked-jobs.js";
import type { Offer, Span } from "../jobs/queue-window.js";
import { holdBack } from "../jobs/transitions.js";
import type { OpenQueue } from "../open-queue.js";

/** Null stands for a job without a key, which has no limit. */
type KeyHash = number | null;

type LimitedQueue = Pick<OpenQueue, "gate" | "nowMs" | "store" | "storeLater" | "window">;

/** The most jobs that return to the window in one turn. */
const RETURNED_MAX = 16;
/** Holding back this many new jobs uses up as much of a turn as delivering one. */
const HELD_BACK_PER_TURN = 1_024;

export function keyHashOf(key: Uint8Array | null | undefined): KeyHash {
  if (key === null || key === undefined) {
    return null;
  }
  let more = 0x811c9dc5;
  for (const byte of key) {
    more = Math.imul(more ^ byte, 0x01000193);
  }
  return (murmur2(key) >>> 0) * 8 + (Math.imul(more, 0x9e3779b1) >>> 29);
}

export class KeyLimit {
  readonly #queue: LimitedQueue;
  /** The keys of the locked offsets, as far as they are known. */
  #keys = new Map<Offset, KeyHash>();
  /** The locks by key. */
  #running = new Map<number, number>();
  /** The locked offsets whose keys are unknown, the lowest last. */
  #unread: Offset[] = [];
  /** The window's revision for which the three fields above hold. */
  #revision = Number.NEGATIVE_INFINITY;
  /** The new jobs that get their turn before more jobs return. */
  #owed = 0;
  /** A job that must wait, but found no room in the pages. */
  #stuck: { readonly offset: Offset; readonly keyHash: KeyHash } | undefined;

  constructor(queue: LimitedQueue) {
    this.#queue = queue;
  }

  get isSet(): boolean {
    return this.#limit !== Number.POSITIVE_INFINITY;
  }

  /** Returns a locked offset whose key `learn` must get before the next job is locked. */
  unreadLock(): Offset | undefined {
    this.#count();
    return this.#unread.at(-1);
  }

  /** Takes the key of the offset that `unreadLock` has just returned. */
  learn(key: Uint8Array | null | undefined): void {
    this.#note(this.#unread.pop() as Offset, keyHashOf(key));
  }

  /** Returns the keys of the span's first jobs, as far as these may run together. */
  admit(batch: OpenBatch, { first, last }: Span): KeyHash[] {
    const admitted: KeyHash[] = [];
    const more = new Map<KeyHash, number>();
    for (let offset = first; offset <= last; offset++) {
      const keyHash = keyHashOf(batch.record(offset)?.key);
      const before = more.get(keyHash) ?? 0;
      if (this.#isBlocked(offset, keyHash, before)) {
        break;
      }
      more.set(keyHash, before + 1);
      admitted.push(keyHash);
    }
    return admitted;
  }

  /** Takes the keys of the admitted jobs from `first` on, right after they were locked. */
  locked(first: Offset, admitted: readonly KeyHash[]): void {
    for (const [index, keyHash] of admitted.entries()) {
      this.#note(first + index, keyHash);
    }
    this.#skipOwnChange();
    const isCounted = this.#keys.size === this.#queue.window.lockedCount;
    assertInvariant(isCounted, "the limit per key knows the key of each lock", first);
  }

  /** Notes that new jobs have had their turn. */
  deliveredNew(count: number): void {
    this.#owed -= count;
  }

  /**
   * Holds back the first jobs of the offer, as far as they must wait. Returns their number, which is 0
   * if the pages have no room.
   * @param batchAt returns the batch of an offset, if that is in memory
   */
  holdBack(offer: Offer, batchAt: (offset: Offset) => OpenBatch | undefined): number {
    const { window } = this.#queue;
    const { attempts, first, interruptions } = offer;
    const last = Math.min(offer.last, first - (first % PAGE_OFFSETS) + PAGE_OFFSETS - 1);
    const jobs = [];
    for (let offset = first; offset <= last && !window.removed.pending.has(offset); offset++) {
      const keyHash = keyHashOf(batchAt(offset)?.record(offset)?.key);
      if (keyHash === null || !this.#isBlocked(offset, keyHash)) {
        break;
      }
      if (!this.#hasRoom) {
        this.#stuck = { offset, keyHash };
        this.#queue.storeLater();
        return 0;
      }
      jobs.push({ offset, attempts, interruptions, subqueue: keyHash });
    }
    if (jobs.length > 0) {
      this.#owed -= first === window.next ? jobs.length / HELD_BACK_PER_TURN : 0;
      holdBack(window, { first, last: first + jobs.length - 1 }, jobs, this.#queue.nowMs());
      this.#skipOwnChange();
    }
    return jobs.length;
  }

  /** Whether the job can neither run nor be held back. A write or the end of a lock changes that. */
  isStuckAt(offset: Offset): boolean {
    const stuck = this.#stuck;
    return stuck?.offset === offset && !this.#hasRoom && this.#isBlocked(offset, stuck.keyHash);
  }

  /**
   * Returns jobs of the keys that are below the limit to the window.
   * @param end the end of the readable log
   */
  recall(nowMs: number, end: Offset): void {
    const { window } = this.#queue;
    const { parked } = window;
    if (parked.subqueues.size === 0 || parked.needsWrite) {
      return;
    }
    if (this.#owed > 0 && window.next < end && !this.isStuckAt(window.next)) {
      return;
    }
    const room = Math.min(window.roomToRecall(nowMs), RETURNED_MAX);
    const ready: number[] = [];
    for (const keyHash of parked.subqueues.numbers()) {
      if (ready.length >= room) {
        break;
      }
      if (this.#runningOf(keyHash) < this.#limit) {
        ready.push(keyHash);
      }
    }
    const share = Math.floor(room / ready.length);
    const returned: ParkedRange[] = ready.flatMap((keyHash) =>
      parked.takeHeldBack(keyHash, Math.min(share, this.#limit - this.#runningOf(keyHash))),
    );
    if (returned.length > 0) {
      window.bringBack(returned);
      this.#owed = returned.length;
    }
  }

  /** @param more the jobs of the key that are about to be locked */
  isAtLimit(keyHash: number, more = 0): boolean {
    return this.isSet && this.#runningOf(keyHash) + more >= this.#limit;
  }

  /** Whether a job must join its key's subqueue: the key is at its limit, or an older job waits there. */
  mustWait(offset: Offset, keyHash: number, subqueue: number, more = 0): boolean {
    return (
      this.isAtLimit(keyHash, more) || this.#queue.window.parked.holdsBackBefore(subqueue, offset)
    );
  }

  /**
   * Returns each key at its limit, with the offset of one of its running jobs.
   * @param ranked the jobs with a priority above 0 that wait for each key
   */
  keysAtLimit(
    ranked?: ReadonlyMap<number, number>,
  ): { offset: Offset; running: number; waiting: number }[] {
    const { subqueues } = this.#queue.window.parked;
    this.#count();
    const offsets = new Map(Array.from(this.#keys, ([offset, keyHash]) => [keyHash, offset]));
    return [...this.#running]
      .filter(([, running]) => running >= this.#limit)
      .map(([keyHash, running]) => ({
        offset: offsets.get(keyHash) as Offset,
        running,
        waiting: subqueues.countOf(keyHash) + (ranked?.get(keyHash) ?? 0),
      }));
  }

  get #limit(): number {
    return this.#queue.gate.values.maxRunningPerKey ?? Number.POSITIVE_INFINITY;
  }

  get #hasRoom(): boolean {
    return this.#queue.window.parked.hasRoom && !this.#queue.store.arePagesFull;
  }

  #isBlocked(offset: Offset, keyHash: KeyHash, more = 0): boolean {
    if (keyHash === null || !this.isSet) {
      return false;
    }
    const { gate, window } = this.#queue;
    // A job in the window has had its turn, unless a claim has put it there undelivered. Such a job
    // keeps the older ones from returning, so it may wait only if it can be held back.
    const hasHadTurn =
      offset < window.next &&
      (gate.values.prioritized || window.find(offset)?.attempts !== 0 || !this.#hasRoom);
    return hasHadTurn
      ? this.isAtLimit(keyHash, more)
      : this.mustWait(offset, keyHash, keyHash, more);
  }

  #runningOf(keyHash: number): number {
    this.#count();
    return this.#running.get(keyHash) ?? 0;
  }

  /** Spares a new count after one change of the window that the counts already reflect. */
  #skipOwnChange(): void {
    if (this.#queue.window.revision === this.#revision + 1) {
      this.#revision += 1;
    }
  }

  #count(): void {
    const { ranges, revision } = this.#queue.window;
    if (revision === this.#revision) {
      return;
    }
    const known = this.#keys;
    this.#revision = revision;
    this.#keys = new Map();
    this.#running = new Map();
    this.#unread = [];
    for (const { first, last } of ranges.filter(({ holder }) => holder !== undefined)) {
      for (let offset = first; offset <= last; offset++) {
        const keyHash = known.get(offset);
        if (keyHash === undefined) {
          this.#unread.push(offset);
        } else {
          this.#note(offset, keyHash);
        }
      }
    }
    this.#unread.reverse();
  }

  #note(offset: Offset, keyHash: KeyHash): void {
    this.#keys.set(offset, keyHash);
    if (keyHash !== null) {
      this.#running.set(keyHash, (this.#running.get(keyHash) ?? 0) + 1);
    }
  }
}
