// Ends the locks of a queue's partition: by a member's outcome, or without one, as after a crash.

import type { Offset } from "@millrace/protocol";
import { queueActions } from "@millrace/protocol/internal";
import { jobClock } from "@millrace/runtime/internal";
import type { QueueHolder } from "../jobs/queue-holder.js";
import {
  culpritDelayMs,
  interrupted,
  lengthOf,
  type QueueRange,
  type RangeState,
  type Span,
} from "../jobs/queue-window.js";
import type { OpenQueue } from "../open-queue.js";

const INTERRUPTED =
  "The attempt ended without an outcome: its worker stopped, or its lock expired.";

export class QueueLocks {
  readonly #queue: OpenQueue;
  /** The locked suspects whose members have not begun them. A crash is not charged to these. */
  readonly #unbegun = new Set<Offset>();

  constructor(queue: OpenQueue) {
    this.#queue = queue;
  }

  /** Notes a suspect whose member will confirm its start. */
  awaitStart(offset: Offset): void {
    this.#unbegun.add(offset);
  }

  /** Applies one of `queueActions` to records within one range. */
  settle(span: Span, holder: QueueHolder, action: number, delayMs = 0): void {
    const { counts, notes, settings, window } = this.#queue;
    const range = window.find(span.first) as QueueRange<QueueHolder>;
    const { attempts, startedAt } = range;
    this.#unbegun.delete(span.first);
    // A member that resumes its ended lock has not crashed.
    const resumes = range.holder === undefined && action !== queueActions.release;
    const interruptions = Math.max(0, range.interruptions - (resumes ? 1 : 0));
    const nowMs = this.#queue.nowMs();
    let state: RangeState<QueueHolder> | undefined;
    if (action === queueActions.renew) {
      state = { attempts, interruptions, holder, untilMs: nowMs + settings.lockMs, startedAt };
    } else if (action === queueActions.return || action === queueActions.postpone) {
      if (action === queueActions.return) {
        this.#queue.gate.giveBack(lengthOf(span));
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
      this.#queue.attempts.succeeded(lengthOf(span));
    } else {
      counts.rejected += lengthOf(span);
      this.#queue.attempts.failed(lengthOf(span));
      window.outcomes.fail({ ...span, attempts });
    }
    window.set(span, state);
    if (window.ranges.length === 0 && window.parked.count === 0) {
      this.#queue.attempts.emptied();
    }
    if (action !== queueActions.renew) {
      notes.endAttempt(span, state === undefined);
    }
    if (state !== undefined && state.untilMs > nowMs) {
      this.#queue.wakeAt(state.untilMs);
    }
  }

  /** A worker cannot renew the jobs that it is still downloading, so its receipts count as renewals. */
  renewByReceipts(): void {
    const { settings, window } = this.#queue;
    const nowMs = this.#queue.nowMs();
    const endOf = ({ holder }: QueueRange<QueueHolder>): number =>
      nowMs + settings.lockMs - (holder?.connection?.receiptAgeMs ?? Number.POSITIVE_INFINITY);
    const isRenewed = (range: QueueRange<QueueHolder>): boolean =>
      range.untilMs <= nowMs && endOf(range) > nowMs;
    if (window.ranges.some(isRenewed)) {
      window.update((range) => (isRenewed(range) ? { ...range, untilMs: endOf(range) } : range));
    }
  }

  /** Ends the locks that pass `test`. Returns the number of their records. */
  releaseWhere(test: (range: QueueRange<QueueHolder>) => boolean): number {
    const { notes, runtime, window } = this.#queue;
    const nowMs = this.#queue.nowMs();
    const before = window.lockedCount;
    window.update((range) => {
      if (range.holder === undefined || !test(range)) {
        return range;
      }
      if (this.#unbegun.delete(range.first)) {
        return { ...range, attempts: range.attempts - 1, holder: undefined, untilMs: nowMs };
      }
      const failure = { error: INTERRUPTED, failedAt: Math.floor(jobClock(runtime.clock).nowMs()) };
      for (let offset = range.first; offset <= range.last; offset++) {
        notes.setFailure(offset, failure);
      }
      const interruptions = interrupted(range);
      const untilMs = nowMs + culpritDelayMs(interruptions);
      if (untilMs > nowMs) {
        this.#queue.wakeAt(untilMs);
      }
      return this.#released({ ...range, interruptions, untilMs });
    });
    this.#queue.wake();
    return before - window.lockedCount;
  }

  /** Returns the range without its lock; undefined if it is dropped at the delivery limit. */
  #released(range: QueueRange<QueueHolder>): QueueRange<QueueHolder> | undefined {
    const { attempts, counts, settings, window } = this.#queue;
    attempts.failed(lengthOf(range));
    if (range.holder?.isKafkaClient === true && range.attempts >= settings.deliveryLimit) {
      counts.dropped += lengthOf(range);
      window.outcomes.fail(range);
      this.#queue.warn("records reached share.delivery.count.limit and are dropped", range.first);
      return undefined;
    }
    return { ...range, holder: undefined };
  }
}
