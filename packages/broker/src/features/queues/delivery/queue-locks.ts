// Ends the locks of a queue's partition: by a member's outcome, or without one, as after a crash.

import type { Offset } from "@millrace/protocol";
import { queueActions } from "@millrace/protocol";
import { jobClock } from "@millrace/runtime";
import { openEnd } from "../../../coordinators/group-lags.js";
import type { QueueHolder } from "../jobs/queue-holder.js";
import {
  culpritDelayMs,
  interrupted,
  lengthOf,
  type QueueRange,
  type Span,
} from "../jobs/queue-window.js";
import { type Change, changeJobs, changeLocks, type JobEvent } from "../jobs/transitions.js";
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
    const { attempts, startedAt } = window.find(span.first) as QueueRange<QueueHolder>;
    this.#unbegun.delete(span.first);
    const nowMs = this.#queue.nowMs();
    const count = lengthOf(span);
    let change: Change<QueueHolder> = { event: "giveBack", untilMs: nowMs + delayMs };
    if (action === queueActions.renew) {
      change = { event: "renew", holder, untilMs: nowMs + settings.lockMs, startedAt };
    } else if (action === queueActions.return) {
      this.#queue.gate.giveBack(count);
    } else if (action === queueActions.postpone) {
      counts.postponed += count;
    } else if (action === queueActions.release) {
      counts.released += count;
      change = { ...change, event: this.#failed({ ...span, attempts, holder }, "release") };
    } else if (action === queueActions.accept) {
      counts.accepted += count;
      this.#queue.attempts.succeeded(count);
      change = { event: "accept" };
    } else {
      counts.rejected += count;
      this.#queue.attempts.failed(count);
      change = { event: "reject" };
    }
    const state = changeJobs(window, span, change);
    const isEmpty = window.ranges.length === 0 && window.parked.count === 0;
    if (isEmpty && window.next >= openEnd(this.#queue.partition)) {
      this.#queue.attempts.emptied();
    }
    // The progress of a postponed job tells what it waits for.
    if (action !== queueActions.renew && action !== queueActions.postpone) {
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
      changeLocks(window, (lock) =>
        isRenewed(lock) ? { ...lock, event: "renew", untilMs: endOf(lock) } : undefined,
      );
    }
  }

  /** Ends the locks that pass `test`. Returns the number of their records. */
  releaseWhere(test: (range: QueueRange<QueueHolder>) => boolean): number {
    const { notes, runtime, window } = this.#queue;
    const nowMs = this.#queue.nowMs();
    const before = window.lockedCount;
    changeLocks(window, (range) => {
      const { startedAt } = range;
      if (!test(range)) {
        return undefined;
      }
      if (this.#unbegun.delete(range.first)) {
        return { event: "giveBack", untilMs: nowMs, startedAt };
      }
      const failure = { error: INTERRUPTED, failedAt: Math.floor(jobClock(runtime.clock).nowMs()) };
      for (let offset = range.first; offset <= range.last; offset++) {
        notes.setFailure(offset, failure);
      }
      const untilMs = nowMs + culpritDelayMs(interrupted(range));
      if (untilMs > nowMs) {
        this.#queue.wakeAt(untilMs);
      }
      return { event: this.#failed(range, "interrupt"), untilMs, startedAt };
    });
    this.#queue.wake();
    return before - window.lockedCount;
  }

  /** Counts a failed attempt. Returns the event, or the rejection of records at the delivery limit. */
  #failed(
    range: Omit<QueueRange<QueueHolder>, "interruptions" | "untilMs">,
    event: JobEvent,
  ): JobEvent {
    const { attempts, counts, settings } = this.#queue;
    attempts.failed(lengthOf(range));
    if (range.holder?.isKafkaClient === true && range.attempts >= settings.deliveryLimit) {
      counts.dropped += lengthOf(range);
      this.#queue.warn("records reached share.delivery.count.limit and are dropped", range.first);
      return "reject";
    }
    return event;
  }
}
