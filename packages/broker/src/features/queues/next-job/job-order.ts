// The choice of a queue's next job. The plain order is here, and the ranked one in job-ranking.ts.

import type { DecodedRecord, Offset } from "@millrace/protocol";
import type { Offer, QueueWindow } from "../jobs/queue-window.js";
import type { KeyLimit } from "./key-limit.js";

/** Returns the record at an offset, if that is in memory. */
export type RecordAt = (offset: Offset) => DecodedRecord | undefined;

export interface JobOrder {
  /** The parked jobs that wait only for a worker. */
  readonly parkedWork: number;
  /** Prepares the order for a fetch. Resolves to false if the fetch must wait until it is woken. */
  catchUp?(): Promise<boolean>;
  /** Returns the jobs that start next. `end` is the end of the readable log. */
  offer(nowMs: number, end: Offset, locksMax: number, skipsSuspects?: boolean): Offer | undefined;
  /**
   * Calls `lock` once the offer is in the window, and returns its result. Returns true without that
   * call if the records show that the order must choose again.
   */
  serve(offer: Offer, lock: () => boolean, recordAt: RecordAt): boolean;
}

/** The oldest job goes first. Jobs that were held back return when their key is below its limit. */
export const plainOrder = (window: QueueWindow<unknown>, keyLimit: KeyLimit): JobOrder => ({
  parkedWork: 0,
  offer(nowMs, end, locksMax, skipsSuspects) {
    keyLimit.recall(nowMs, end);
    return window.offer(nowMs, end, locksMax, skipsSuspects);
  },
  serve: (_, lock) => lock(),
});
