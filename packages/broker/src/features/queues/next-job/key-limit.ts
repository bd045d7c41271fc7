// Enforces the settings for keys in one partition of a queue, and lets the keys take turns. A key is *at
// its limit* if it has `maxRunningPerKey` running jobs, has no token of `limitPerKey`, or is paused.
//
// Before a job is locked, its key is read. If the key is at its limit, the job is *held back*: it is
// parked with the hash of its key, and takes no place in the window. The queue thus passes over any
// backlog of one key, and a new leader need not read that backlog again. When the key is below its
// limit, its oldest jobs return to the window as released ones.
//
// Invariants, of which `locked` asserts the first two:
//   1. The running jobs of each key are compared with the window's locks after each change of the
//      window. No event must be reported for that, so no slot can leak.
//   2. No job is locked while the key of another lock is unknown, as after a worker's claim.
//   3. A new job never overtakes a job of its key that is held back. `mustWait` decides that for the
//      plain and the ranked order.
//
// A new or woken job is also held back if its key has started a job recently, and a backlog follows. So each busy
// key gets a subqueue. The subqueues take turns, and so do the jobs that return and the new ones.
//
// Keys are compared by a hash of 35 bits. Two keys with the same hash share one limit.

import { type QueueSettingValues, rateLimitText } from "@millrace/controller";
import { murmur2, type Offset } from "@millrace/protocol";
import { assertInvariant } from "@millrace/runtime";
import TinyQueue from "tinyqueue";
import type { OpenBatch } from "../../../partitions/batch-cursor.js";
import { PAGE_OFFSETS, standsForKey } from "../jobs/job-page.js";
import { stateOf } from "../jobs/job-states.js";
import type { ParkedRange } from "../jobs/parked-jobs.js";
import { lengthOf, type Offer, type Span } from "../jobs/queue-window.js";
import { holdBack } from "../jobs/transitions.js";
import type { OpenQueue } from "../open-queue.js";
import { KeyBuckets } from "./key-buckets.js";

/** Null stands for a job without a key, which has no limit. */
type KeyHash = number | null;

type LimitedQueue = Pick<
  OpenQueue,
  "attempts" | "gate" | "nowMs" | "store" | "storeLater" | "wakeAt" | "window"
>;

export interface KeyAtLimit {
  /** One of the key's jobs. */
  readonly offset: Offset;
  readonly running: number;
  readonly waiting: number;
  /** Undefined for `maxRunningPerKey`. */
  readonly reason: "limitPerKey" | "paused" | undefined;
}

interface Rest {
  readonly subqueue: number;
  readonly untilMs: number;
}

/** The most jobs that return to the window in one turn. */
const RETURNED_MAX = 16;
/** Holding back this many new jobs uses up as much of a turn as delivering one. */
const HELD_BACK_PER_TURN = 1_024;
/** A job keeps its place if at most this many offsets follow, so a queue that keeps up parks nothing. */
const SHORT_BACKLOG = 32;
/** The keys of recent starts fill two sets of this size in turn. */
const RECENT_KEYS = 5_000;
const NEVER = Number.POSITIVE_INFINITY;

const noRests = (): TinyQueue<Rest> =>
  new TinyQueue<Rest>([], (one, other) => one.untilMs - other.untilMs);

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
  /** The keys of the locked offsets, as far as they are known, each with the last revision that had its lock. */
  readonly #keys = new Map<Offset, { readonly keyHash: KeyHash; revision: number }>();
  /** The locks by key. */
  readonly #running = new Map<number, number>();
  /** The locked offsets whose keys are unknown, the lowest last. */
  #unread: Offset[] = [];
  /** The window's revision for which the three fields above hold. */
  #revision = Number.NEGATIVE_INFINITY;
  /** The new jobs that get their turn before more jobs return. */
  #owed = 0;
  /** A job that must wait, but found no room in the pages. */
  #stuck: { readonly offset: Offset; readonly keyHash: number } | undefined;
  /** The settings for which the next three fields hold. */
  #values: QueueSettingValues | undefined;
  #paused = new Set<KeyHash>();
  #buckets: KeyBuckets | undefined;
  /** The subqueues that wait for a token. */
  #rests = noRests();
  /** The subqueues that wait for the end of a running job, by their key. */
  readonly #restsOfKeys = new Map<number, number[]>();
  #recent = new Set<number>();
  #lessRecent = new Set<number>();
  /** The jobs that the last turn has returned to the window. */
  #returned: readonly Span[] = [];
  /** The end of the readable log at the last `update`. */
  #end: Offset = 0;

  constructor(queue: LimitedQueue) {
    this.#queue = queue;
    this.#readSettings();
  }

  /** Whether keys count. The jobs that a past setting has held back keep their key's order, as after a pause. */
  get isSet(): boolean {
    const { gate, window } = this.#queue;
    return this.#takesTurns || (window.parked.subqueues.size > 0 && !gate.values.prioritized);
  }

  /** Follows the settings, the time and the log's end. Call it before each choice of a job. */
  update(nowMs: number, end: Offset): void {
    this.#end = end;
    this.#readSettings();
    this.noteEnds();
    const rests = this.#rests;
    while ((rests.peek()?.untilMs ?? NEVER) <= nowMs) {
      this.#queue.window.parked.subqueues.lineUp((rests.pop() as Rest).subqueue);
    }
    if (rests.length > 0) {
      this.#queue.wakeAt((rests.peek() as Rest).untilMs);
    }
  }

  /** Lines up the subqueues of the keys whose jobs have ended. */
  noteEnds(): void {
    if (this.#restsOfKeys.size > 0) {
      this.#count();
    }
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
      if (keyHash !== null) {
        this.#noteStart(keyHash);
      }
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

  /** Whether the job can neither run nor be held back. A write, a token or the end of a lock changes that. */
  isStuckAt(offset: Offset): boolean {
    const stuck = this.#stuck;
    if (stuck?.offset !== offset || this.#hasRoom || !this.#isBlocked(offset, stuck.keyHash)) {
      return false;
    }
    if (this.#tokensOf(stuck.keyHash) === 0) {
      this.#queue.wakeAt(this.#buckets?.readyAtMs(stuck.keyHash) ?? NEVER);
    }
    return true;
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
    for (const keyHash of parked.subqueues.firstLine) {
      if (ready.length >= room) {
        break;
      }
      if (this.mayServe(keyHash, keyHash)) {
        ready.push(keyHash);
      }
    }
    const share = Math.floor(room / ready.length);
    const returned: ParkedRange[] = ready.flatMap((keyHash) =>
      parked.takeHeldBack(keyHash, Math.min(share, this.#placesOf(keyHash))),
    );
    if (returned.length > 0) {
      window.bringBack(returned);
      this.#owed = returned.length;
      this.#returned = returned;
    }
  }

  /** Returns whether the key is below its limit. Otherwise its subqueue rests, so that no later search passes it. */
  mayServe(subqueue: number, keyHash: number): boolean {
    if (!this.#isAtLimit(keyHash)) {
      return true;
    }
    const untilMs = this.#buckets?.readyAtMs(keyHash) ?? 0;
    const isPaused = this.#paused.has(keyHash);
    this.#queue.window.parked.subqueues.rest(subqueue);
    if (isPaused) {
      return false;
    }
    if (this.#runningOf(keyHash) >= this.#limit) {
      this.#restsOfKeys.set(keyHash, [...(this.#restsOfKeys.get(keyHash) ?? []), subqueue]);
    } else {
      // A token may have arrived since the look above, and that rest ends at once.
      this.#rests.push({ subqueue, untilMs });
      this.#queue.wakeAt(untilMs);
    }
    return false;
  }

  /** Whether a job must join its key's subqueue: the key is at its limit, or an older job waits there. */
  mustWait(offset: Offset, keyHash: number, subqueue: number, more = 0): boolean {
    return (
      this.#isAtLimit(keyHash, more) || this.#queue.window.parked.holdsBackBefore(subqueue, offset)
    );
  }

  /** Whether a job should join its key's subqueue, so that the keys behind it get their turns. */
  yieldsTurn(offset: Offset, keyHash: number): boolean {
    return this.#end - offset > SHORT_BACKLOG + 1 && this.#mayYield(keyHash);
  }

  /**
   * Returns the keys at their limit that have jobs, those with the most waiting jobs first.
   * @param keyOf returns the key of a subqueue
   */
  keysAtLimit(most: number, keyOf: (subqueue: number) => number): KeyAtLimit[] {
    const { parked } = this.#queue.window;
    this.#readSettings();
    this.#count();
    const keys = new Map<number, { offset?: Offset; subqueue?: number; waiting: number }>();
    for (const [offset, { keyHash }] of this.#keys) {
      if (keyHash !== null) {
        keys.set(keyHash, { offset, waiting: 0 });
      }
    }
    for (const subqueue of parked.subqueues.numbers()) {
      const known = keys.get(keyOf(subqueue));
      const waiting = (known?.waiting ?? 0) + parked.subqueues.countOf(subqueue);
      if (standsForKey(subqueue)) {
        keys.set(keyOf(subqueue), { ...known, subqueue, waiting });
      }
    }
    return [...keys]
      .filter(([keyHash]) => this.#isAtLimit(keyHash))
      .sort(([, one], [, other]) => other.waiting - one.waiting)
      .slice(0, most)
      .map(([keyHash, { offset, subqueue, waiting }]) => {
        const running = this.#runningOf(keyHash);
        const limit = running < this.#limit ? "limitPerKey" : undefined;
        return {
          offset: offset ?? parked.oldestHeldBack(subqueue as number),
          running,
          waiting,
          reason: this.#paused.has(keyHash) ? "paused" : limit,
        };
      });
  }

  /** Any change of the settings lines all subqueues up again. */
  #readSettings(): void {
    const [before, { values }] = [this.#values, this.#queue.gate];
    if (values === before) {
      return;
    }
    const { limitPerKey = null, pausedKeys } = values;
    if (rateLimitText(limitPerKey) !== rateLimitText(before?.limitPerKey ?? null)) {
      const emptyAtMs = this.#queue.nowMs() - this.#queue.attempts.tokensUsedAgoMs;
      this.#buckets = limitPerKey ? new KeyBuckets(limitPerKey, emptyAtMs) : undefined;
    }
    this.#values = values;
    this.#paused = new Set(pausedKeys?.map(keyHashOf));
    this.#rests = noRests();
    this.#restsOfKeys.clear();
    const { subqueues } = this.#queue.window.parked;
    for (const subqueue of subqueues.numbers()) {
      subqueues.lineUp(subqueue);
    }
  }

  #noteStart(keyHash: number): void {
    if (this.#buckets !== undefined) {
      this.#buckets.take(keyHash, this.#queue.nowMs());
      this.#queue.attempts.usedTokens();
    }
    if (this.#recent.add(keyHash).size >= RECENT_KEYS) {
      [this.#lessRecent, this.#recent] = [this.#recent, new Set()];
    }
  }

  #tokensOf(keyHash: number): number {
    // The subqueue of a priority, left from a time with priorities, has jobs of any key.
    const buckets = standsForKey(keyHash) ? this.#buckets : undefined;
    return buckets?.tokensOf(keyHash, this.#queue.nowMs()) ?? NEVER;
  }

  /** Returns how many jobs of the key may start now. */
  #placesOf(keyHash: number): number {
    return this.#paused.has(keyHash)
      ? 0
      : Math.min(this.#limit - this.#runningOf(keyHash), this.#tokensOf(keyHash));
  }

  /** @param more the jobs of the key that are about to be locked */
  #isAtLimit(keyHash: number, more = 0): boolean {
    return this.#hasSetting && this.#placesOf(keyHash) <= more;
  }

  get #hasSetting(): boolean {
    const { limitPerKey, maxRunningPerKey, pausedKeys } = this.#queue.gate.values;
    return (maxRunningPerKey ?? limitPerKey ?? pausedKeys) !== undefined;
  }

  get #takesTurns(): boolean {
    return this.#hasSetting || this.#queue.gate.isOfWakes;
  }

  #mayYield(keyHash: number): boolean {
    return (
      this.#takesTurns &&
      (this.#recent.has(keyHash) || this.#lessRecent.has(keyHash)) &&
      !this.#queue.store.arePagesFull
    );
  }

  /** Like `yieldsTurn`, for a job whose postponement has ended. Its backlog is the other due jobs. */
  #yieldsAfterWait(offset: Offset, keyHash: number): boolean {
    // A job that has returned has no attempt either, and would yield again and again.
    const hasReturned = this.#returned.some(({ first, last }) => first <= offset && offset <= last);
    const nowMs = this.#queue.nowMs();
    let due = 0;
    return (
      !hasReturned &&
      this.#mayYield(keyHash) &&
      this.#queue.window.ranges.some((range) => {
        due += stateOf(range, nowMs) === "waiting" ? lengthOf(range) : 0;
        return due > SHORT_BACKLOG + 1;
      })
    );
  }

  get #limit(): number {
    return this.#queue.gate.values.maxRunningPerKey ?? NEVER;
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
    if (hasHadTurn) {
      return this.#isAtLimit(keyHash, more);
    }
    const yields =
      offset < window.next
        ? this.#yieldsAfterWait(offset, keyHash)
        : !gate.values.prioritized && this.yieldsTurn(offset, keyHash);
    return yields || this.mustWait(offset, keyHash, keyHash, more);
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
    this.#revision = revision;
    this.#unread = [];
    // Most changes end or begin few locks, so the maps stay.
    for (const { first, holder, last } of ranges) {
      for (let offset = first; holder !== undefined && offset <= last; offset++) {
        const lock = this.#keys.get(offset);
        if (lock === undefined) {
          this.#unread.push(offset);
        } else {
          lock.revision = revision;
        }
      }
    }
    this.#unread.reverse();
    this.#keys.forEach((lock, offset) => {
      if (lock.revision !== revision) {
        this.#forget(offset, lock.keyHash);
      }
    });
  }

  #forget(offset: Offset, keyHash: KeyHash): void {
    this.#keys.delete(offset);
    if (keyHash === null) {
      return;
    }
    const running = (this.#running.get(keyHash) ?? 0) - 1;
    if (running > 0) {
      this.#running.set(keyHash, running);
    } else {
      this.#running.delete(keyHash);
    }
    for (const subqueue of this.#restsOfKeys.get(keyHash) ?? []) {
      this.#queue.window.parked.subqueues.lineUp(subqueue);
    }
    this.#restsOfKeys.delete(keyHash);
  }

  #note(offset: Offset, keyHash: KeyHash): void {
    const former = this.#keys.get(offset);
    if (former !== undefined) {
      this.#forget(offset, former.keyHash);
    }
    this.#keys.set(offset, { keyHash, revision: this.#revision });
    if (keyHash !== null) {
      this.#running.set(keyHash, (this.#running.get(keyHash) ?? 0) + 1);
    }
  }
}
