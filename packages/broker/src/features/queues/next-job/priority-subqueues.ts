// Chooses the next job of a prioritized queue among those that its pages hold back.
//
// It has two kinds of subqueue (jobs/subqueues.ts):
//
//   a priority's  Its number is the priority. Each job starts there, so a key costs no memory.
//   a key's       Its number is the key's hash plus the priority. A job moves there when its turn
//                 comes while its key is at the limit, or has started a job recently.
//
// The next job is the oldest of a subqueue with the lowest priority whose key has room. Subqueues of
// one priority take turns, as busy keys and new jobs do in any queue.
//
// Invariants:
//   1. A stored number is only a hint. Each job's record is compared with its subqueue before the job
//      is locked, so the setting may change at any time, and pages may come from an earlier release.
//   2. A job never overtakes an older one with its key and its priority. `KeyLimit.mustWait`
//      decides that, as in a plain queue.

import type { DecodedRecord, Offset } from "@millrace/protocol";
import { JOB_PRIORITY_MAX, priorityIn } from "@millrace/protocol";
import { standsForKey } from "../jobs/job-page.js";
import type { ParkedJobs } from "../jobs/parked-jobs.js";
import type { RecordAt } from "./job-order.js";
import { type KeyLimit, keyHashOf } from "./key-limit.js";

interface KeySubqueue {
  readonly keyHash: number;
  readonly priority: number;
}

const HASH_VALUES = 2 ** 35;
const NEVER = Number.POSITIVE_INFINITY;

function numberOf({ keyHash, priority }: KeySubqueue): number {
  const sum = (keyHash + priority) % HASH_VALUES;
  return standsForKey(sum) ? sum : sum + JOB_PRIORITY_MAX + 1;
}

export class PrioritySubqueues {
  readonly #parked: ParkedJobs;
  readonly #keyLimit: KeyLimit;
  /** The subqueues of keys that this leader has read, by their numbers. */
  readonly #ofKeys = new Map<number, KeySubqueue>();

  constructor(parked: ParkedJobs, keyLimit: KeyLimit) {
    this.#parked = parked;
    this.#keyLimit = keyLimit;
  }

  /** Returns the subqueue whose turn it is; undefined if each one waits for its key. */
  next(): number | undefined {
    const { subqueues } = this.#parked;
    this.#keyLimit.noteEnds();
    for (const subqueue of subqueues.firstLine) {
      const priority = standsForKey(subqueue) ? this.#rankOf(subqueue) : subqueue;
      if (priority === undefined) {
        // Its jobs are unread, and may be the most urgent ones.
        return subqueue;
      }
      subqueues.rank(subqueue, priority);
    }
    for (const { line } of subqueues.rankedLines) {
      for (const subqueue of line) {
        const known = this.#ofKeys.get(subqueue);
        if (known === undefined || this.#keyLimit.mayServe(subqueue, known.keyHash)) {
          return subqueue;
        }
      }
    }
    return undefined;
  }

  /** Whether `next` still returns the subqueue. The keys of claimed locks may have been read since. */
  hasTurn(subqueue: number): boolean {
    return !this.#keyLimit.isSet || this.next() === subqueue;
  }

  /** Returns the subqueue that a released job enters. It goes before the later jobs in its key's subqueue. */
  subqueueOfRetry({ headers, key, offset }: DecodedRecord): number {
    const priority = priorityIn(headers) ?? 0;
    const keyHash = keyHashOf(key);
    if (keyHash === null) {
      return priority;
    }
    const own = numberOf({ keyHash, priority });
    const oldest = this.#parked.oldestHeldBack(own);
    return oldest > offset && oldest !== NEVER ? own : priority;
  }

  /**
   * Returns whether the subqueue's oldest job may start. Otherwise it has moved jobs to their right
   * subqueues, or has learnt this subqueue's key, and `next` must choose again.
   */
  confirm(subqueue: number, recordAt: RecordAt): boolean {
    const subqueueAt = (offset: Offset): number => {
      const record = recordAt(offset);
      return record === undefined ? subqueue : this.#rightSubqueue(record, subqueue);
    };
    const known = this.#ofKeys.get(subqueue);
    if (subqueueAt(this.#parked.oldestHeldBack(subqueue)) === subqueue) {
      return this.#ofKeys.get(subqueue) === known;
    }
    this.#parked.regroup(subqueue, subqueueAt);
    this.#forgetEmpty();
    return false;
  }

  /** Ends the subqueue's turn, after its job at `offset` was locked. */
  served(subqueue: number, offset: Offset, recordAt: RecordAt): void {
    const { subqueues, needsWrite } = this.#parked;
    subqueues.served(subqueue, offset);
    if (subqueues.countOf(subqueue) === 0) {
      this.#ofKeys.delete(subqueue);
    } else if (this.#keyLimit.isSet && !needsWrite) {
      // The next fetch may come only when this job has ended, and would find its key below the limit.
      this.confirm(subqueue, recordAt);
    }
  }

  /** Returns the hash of a subqueue's key. That is its number, unless it has a priority above 0. */
  keyOf(subqueue: number): number {
    return this.#ofKeys.get(subqueue)?.keyHash ?? subqueue;
  }

  /** After the limit was removed, a key's subqueue goes just before its priority's subqueue, whose jobs are newer. */
  #rankOf(subqueue: number): number | undefined {
    const known = this.#ofKeys.get(subqueue);
    return known && known.priority - (this.#keyLimit.isSet ? 0 : 0.5);
  }

  #rightSubqueue({ headers, key, offset }: DecodedRecord, subqueue: number): number {
    const priority = priorityIn(headers) ?? 0;
    const keyHash = this.#keyLimit.isSet || standsForKey(subqueue) ? keyHashOf(key) : null;
    if (keyHash === null) {
      return priority;
    }
    const own = numberOf({ keyHash, priority });
    const waitsForKey =
      subqueue === priority &&
      (this.#keyLimit.mustWait(offset, keyHash, own) || this.#keyLimit.yieldsTurn(offset, keyHash));
    if (subqueue !== own && !waitsForKey) {
      return priority;
    }
    if (this.#ofKeys.get(own)?.keyHash !== keyHash) {
      this.#ofKeys.set(own, { keyHash, priority });
      this.#parked.subqueues.lineUp(own);
    }
    return own;
  }

  /** Removals and retention empty a subqueue without serving it. */
  #forgetEmpty(): void {
    const { subqueues } = this.#parked;
    for (const subqueue of this.#ofKeys.size > 2 * subqueues.size ? this.#ofKeys.keys() : []) {
      if (subqueues.countOf(subqueue) === 0) {
        this.#ofKeys.delete(subqueue);
      }
    }
  }
}
