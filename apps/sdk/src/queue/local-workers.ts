// The workers that one client runs for one queue. A handler may await a job that only they would
// run, and `close` must not wait for that handler after it has stopped them.

import { type HeldJob, jobIdOf, QueueConsumer } from "@millrace/client-consumer";
import { GRACE_MS } from "@millrace/client-core";
import type { Clock } from "@millrace/runtime";
import { settlesWithin } from "@millrace/runtime";
import { Children } from "../children.js";

/** The time in which the result of a worker's last job reaches the callers that wait for it. */
const LAST_RESULT_MS = GRACE_MS / 2;
/** A job whose dead letter takes longer is still running, and its worker logs why. */
const FAILING_MS = 30_000;

export class LocalWorkers {
  readonly #clock: Clock;
  readonly #running = new Map<Promise<void>, QueueConsumer>();
  /** A worker stays a member after its run, until it closes. */
  readonly #members = new Children<QueueConsumer>();
  /** The ids of the jobs whose final failure a listener has heard of, until it is stored. */
  readonly #failing = new Map<HeldJob, string>();
  /** When a worker's run last ended, by the monotonic clock. */
  #endedAtMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Counts the worker until its run ends, and settles as that run does. */
  async track(worker: QueueConsumer, run: Promise<void>): Promise<void> {
    if (!this.hasMember(QueueConsumer.memberIdOf(worker))) {
      this.#members.add(worker);
    }
    this.#running.set(run, worker);
    try {
      await run;
    } finally {
      this.#running.delete(run);
      this.#endedAtMs = this.#clock.monotonicMs();
    }
  }

  noteFailing(job: HeldJob, jobId: string): void {
    this.#failing.set(job, jobId);
    job.onSettled(() => this.#failing.delete(job));
  }

  /** Resolves when the brokers know of those failures, so that a listener's retry finds them. */
  async whenFailuresStored(jobIds: readonly string[] | undefined): Promise<void> {
    const wanted = jobIds && new Set(jobIds);
    const stored = [...this.#failing]
      .filter(([, jobId]) => wanted?.has(jobId) ?? true)
      .map(([job]) => new Promise((resolve) => job.onSettled(resolve)));
    if (stored.length > 0) {
      await settlesWithin(Promise.all(stored), this.#clock, FAILING_MS);
    }
  }

  hasMember(memberId: string): boolean {
    return this.#members.list().some((worker) => QueueConsumer.memberIdOf(worker) === memberId);
  }

  /**
   * Returns the ids of the only jobs that can still end here, once all workers are closing or closed.
   * Returns undefined while other results may come, and if this shutdown has stopped no worker.
   */
  lastJobIds(closingSinceMs: number): ReadonlySet<string> | undefined {
    const lists = Array.from(this.#running.values(), (worker) =>
      QueueConsumer.lastRecordsOf(worker),
    );
    const hasStoppedOne = lists.length > 0 || this.#endedAtMs >= closingSinceMs - GRACE_MS;
    const isQuiet = this.#clock.monotonicMs() - this.#endedAtMs >= LAST_RESULT_MS;
    return hasStoppedOne && isQuiet && lists.every((records) => records !== undefined)
      ? new Set(lists.flat().map((record) => jobIdOf(record)))
      : undefined;
  }
}
