// A worker writes a job's result or dead letter to another topic, and acknowledges the job afterwards.
// This class lets the leader decide the job's end in between, so that a removal comes clearly before
// or after it:
//
//   a result       is adopted as soon as any broker has seen it. The job is done from then on.
//   a dead letter  is announced by its worker. A removal then waits for the job's rejection.

import type { DecodedRecord, Offset } from "@millrace/protocol";
import type { QueueHolder } from "../jobs/queue-holder.js";
import { one } from "../jobs/queue-window.js";
import { changeJobs } from "../jobs/transitions.js";
import type { OpenQueue } from "../open-queue.js";

/** A job whose dead letter takes longer can be removed again, because that topic may be broken. */
const DEAD_LETTER_TIMEOUT_MS = 3_000;

interface Ending {
  readonly holder: QueueHolder;
  /** When the worker announced a dead letter; undefined for an adopted result. */
  readonly announcedAtMs?: number;
}

export class JobEndings {
  readonly #queue: OpenQueue;
  /** The jobs whose workers have yet to acknowledge them. */
  readonly #endings = new Map<Offset, Ending>();

  constructor(queue: OpenQueue) {
    this.#queue = queue;
  }

  /**
   * Finishes a job whose result is stored. After a reset of the group, an undelivered job must run again.
   * @param hasHadLeader whether a former leader may have delivered jobs without storing that
   */
  adopt(record: DecodedRecord, hasHadLeader: boolean): void {
    const { counts, notes, partition, window } = this.#queue;
    const { offset } = record;
    if (!window.isUnfinished(offset) || window.removed.isPendingFor(record)) {
      return;
    }
    const { attempts = 0, holder } = window.findAnywhere(offset) ?? {};
    const mayHaveRun =
      attempts > 0 ||
      (hasHadLeader && partition.wholeLog.epochAt(offset) !== partition.leaderEpoch);
    // A Kafka client that lost one record would have all its acknowledgements refused.
    if (!mayHaveRun || holder?.isKafkaClient === true || !window.bringIn(offset)) {
      return;
    }
    changeJobs(window, one(offset), { event: "accept" });
    notes.endAttempt(one(offset), true);
    counts.accepted += 1;
    this.#queue.attempts.succeeded(1);
    if (holder === undefined) {
      this.#queue.storeLater();
    } else {
      // The worker's acknowledgement stores the change.
      this.#endings.set(offset, { holder });
    }
    this.#queue.wake();
  }

  /** Whether the job is done, and this worker may still renew it. */
  isAdoptedFrom(holder: QueueHolder, offset: Offset): boolean {
    const ending = this.#endings.get(offset);
    return ending?.holder === holder && ending.announcedAtMs === undefined;
  }

  announceLetter(holder: QueueHolder, offset: Offset): void {
    if (this.#endings.get(offset)?.holder !== holder) {
      this.#endings.set(offset, { holder, announcedAtMs: this.#nowMs() });
    }
  }

  /** Whether the job's dead letter is being written. */
  awaitsLetter(offset: Offset): boolean {
    const { announcedAtMs, holder } = this.#endings.get(offset) ?? {};
    return (
      announcedAtMs !== undefined &&
      this.#nowMs() < announcedAtMs + DEAD_LETTER_TIMEOUT_MS &&
      this.#queue.window.find(offset)?.holder === holder
    );
  }

  acknowledged(holder: QueueHolder, offset: Offset): void {
    if (this.#endings.get(offset)?.holder === holder) {
      this.#endings.delete(offset);
    }
  }

  /** Forgets the jobs of a worker that has left, and returns their number. */
  dropAllOf(holder: QueueHolder): number {
    const before = this.#endings.size;
    for (const offset of this.#endings.keys()) {
      this.acknowledged(holder, offset);
    }
    return before - this.#endings.size;
  }

  #nowMs(): number {
    return this.#queue.runtime.clock.monotonicMs();
  }
}
