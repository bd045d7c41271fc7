// Chooses the next job of a prioritized queue among those that its pages hold back.
//
// A *lane* is the jobs that are held back under one hash, oldest first. There are two kinds:
//
//   a priority's lane  Its hash is the priority. Each job starts there, so a key costs no memory.
//   a key's lane       Its hash is that of the key, plus the priority. A job moves there when its turn
//                      comes while its key is at the limit.
//
// The next job is the oldest of a lane with the lowest priority whose key has room. Lanes of one
// priority take turns, as busy keys and new jobs do in any queue.
//
// Invariants:
//   1. A stored hash is only a hint. Each job's record is compared with its lane before the job is
//      locked, so the setting may change at any time, and pages may come from an earlier release.
//   2. A job never overtakes an older one with its key and its priority. `KeyLimit.mustWait`
//      decides that, as in a plain queue.

import type { DecodedRecord, Offset } from "@millrace/protocol";
import { JOB_PRIORITY_MAX, priorityIn } from "@millrace/protocol/internal";
import { standsForKey } from "../jobs/job-page.js";
import type { ParkedJobs } from "../jobs/parked-jobs.js";
import type { RecordAt } from "./job-order.js";
import { type KeyLimit, keyHashOf } from "./key-limit.js";

interface KeyLane {
  readonly keyHash: number;
  readonly priority: number;
}

const HASH_VALUES = 2 ** 35;
/** The rank of a key's lane whose jobs this leader has not read. It may be the most urgent one. */
const UNREAD = -1;
const NEVER = Number.POSITIVE_INFINITY;

function hashOf({ keyHash, priority }: KeyLane): number {
  const sum = (keyHash + priority) % HASH_VALUES;
  return standsForKey(sum) ? sum : sum + JOB_PRIORITY_MAX + 1;
}

export class PriorityLanes {
  readonly #parked: ParkedJobs;
  readonly #keyLimit: KeyLimit;
  /** The lanes of keys that this leader has read, by their hashes. */
  readonly #keyLanes = new Map<number, KeyLane>();

  constructor(parked: ParkedJobs, keyLimit: KeyLimit) {
    this.#parked = parked;
    this.#keyLimit = keyLimit;
  }

  /** Returns the lane whose turn it is; undefined if each one waits for its key. */
  next(): number | undefined {
    let best: number | undefined;
    let bestRank = NEVER;
    for (const lane of this.#parked.heldBackKeys.hashes()) {
      const rank = standsForKey(lane) ? this.#rankOf(lane) : lane;
      if (rank < bestRank) {
        best = lane;
        bestRank = rank;
      }
    }
    return best;
  }

  /** Whether `next` still returns the lane. The keys of claimed locks may have been read since. */
  hasTurn(lane: number): boolean {
    return !this.#keyLimit.isSet || this.next() === lane;
  }

  /** Returns the lane that a released job enters. It goes before the later jobs in its key's lane. */
  laneOfRetry({ headers, key, offset }: DecodedRecord): number {
    const priority = priorityIn(headers) ?? 0;
    const keyHash = keyHashOf(key);
    if (keyHash === null) {
      return priority;
    }
    const own = hashOf({ keyHash, priority });
    const oldest = this.#parked.oldestHeldBack(own);
    return oldest > offset && oldest !== NEVER ? own : priority;
  }

  /**
   * Returns whether the lane's oldest job may start. Otherwise it has moved jobs to their right
   * lanes, or has learnt this lane's key, and `next` must choose again.
   */
  confirm(lane: number, recordAt: RecordAt): boolean {
    const laneAt = (offset: Offset): number => {
      const record = recordAt(offset);
      return record === undefined ? lane : this.#rightLane(record, lane);
    };
    const known = this.#keyLanes.get(lane);
    if (laneAt(this.#parked.oldestHeldBack(lane)) === lane) {
      return this.#keyLanes.get(lane) === known;
    }
    this.#parked.rehash(lane, laneAt);
    this.#forgetEmptyLanes();
    return false;
  }

  /** Ends the lane's turn, after its job at `offset` was locked. */
  served(lane: number, offset: Offset, recordAt: RecordAt): void {
    const { heldBackKeys, needsWrite } = this.#parked;
    heldBackKeys.served(lane, offset);
    if (heldBackKeys.countOf(lane) === 0) {
      this.#keyLanes.delete(lane);
    } else if (this.#keyLimit.isSet && !needsWrite) {
      // The next fetch may come only when this job has ended, and would find its key below the limit.
      this.confirm(lane, recordAt);
    }
  }

  /** Counts the jobs with a priority above 0 in the lanes of each key. */
  countByKey(): Map<number, number> {
    const counts = new Map<number, number>();
    for (const [lane, { keyHash }] of this.#keyLanes) {
      if (lane !== keyHash) {
        counts.set(keyHash, (counts.get(keyHash) ?? 0) + this.#parked.heldBackKeys.countOf(lane));
      }
    }
    return counts;
  }

  /** After the limit was removed, a key's lane goes just before its priority's lane, whose jobs are newer. */
  #rankOf(lane: number): number {
    const known = this.#keyLanes.get(lane);
    if (known === undefined) {
      return UNREAD;
    }
    if (!this.#keyLimit.isSet) {
      return known.priority - 0.5;
    }
    return this.#keyLimit.isAtLimit(known.keyHash) ? NEVER : known.priority;
  }

  #rightLane({ headers, key, offset }: DecodedRecord, lane: number): number {
    const priority = priorityIn(headers) ?? 0;
    const keyHash = this.#keyLimit.isSet || standsForKey(lane) ? keyHashOf(key) : null;
    if (keyHash === null) {
      return priority;
    }
    const own = hashOf({ keyHash, priority });
    const waitsForKey = lane === priority && this.#keyLimit.mustWait(offset, keyHash, own);
    if (lane !== own && !waitsForKey) {
      return priority;
    }
    if (this.#keyLanes.get(own)?.keyHash !== keyHash) {
      this.#keyLanes.set(own, { keyHash, priority });
    }
    return own;
  }

  /** Removals and retention empty a lane without serving it. */
  #forgetEmptyLanes(): void {
    const { heldBackKeys } = this.#parked;
    for (const lane of this.#keyLanes.size > 2 * heldBackKeys.size ? this.#keyLanes.keys() : []) {
      if (heldBackKeys.countOf(lane) === 0) {
        this.#keyLanes.delete(lane);
      }
    }
  }
}
