// The broker's periodic work: retention, closing idle connections, and retrying logs that could not
// be created. One timer each; a round that is still running is not started again.

import type { Clock, ServerRuntime, Timer } from "@millrace/runtime";

/** A task that runs less often counts as stalled after a single failure. */
const RETRY_LOOP_MS_MAX = 5_000;
const SECOND_MS = 1_000;

export interface HousekeepingTask {
  readonly name: string;
  readonly intervalMs: number;
  /** The clock that counts the interval. Default: the runtime's. */
  readonly clock?: Clock;
  run(): unknown;
}

/** Waits for work until the shutdown's timeout, and logs `problem` if the work is late. */
export type WaitFor = (work: Promise<void>, problem: string) => Promise<void>;

type HousekeepingRuntime = Pick<ServerRuntime, "clock" | "logger" | "stalls">;

export class Housekeeping {
  readonly #runtime: HousekeepingRuntime;
  readonly #timers = new Map<HousekeepingTask, Timer>();
  readonly #running = new Map<HousekeepingTask, Promise<void>>();
  readonly #startedAtMs: number;
  #isStopped = false;

  constructor(runtime: HousekeepingRuntime) {
    this.#runtime = runtime;
    this.#startedAtMs = Math.floor(runtime.clock.monotonicMs());
  }

  start(task: HousekeepingTask): void {
    if (this.#isStopped) {
      return;
    }
    const timer = (task.clock ?? this.#runtime.clock).setTimer(this.#delayOf(task), () => {
      const round = this.#runOnce(task).finally(() => {
        this.#running.delete(task);
        this.start(task);
      });
      this.#running.set(task, round);
    });
    this.#timers.set(task, timer);
  }

  /** Starts no further round and waits for those under way. */
  async stop(waitFor: WaitFor): Promise<void> {
    this.#isStopped = true;
    for (const timer of this.#timers.values()) {
      timer.cancel();
    }
    await Promise.all(
      Array.from(this.#running, ([{ name }, round]) =>
        waitFor(round, `timed out waiting for the periodic task "${name}"`),
      ),
    );
  }

  /** Tasks with intervals of whole seconds stay in step, so that they share one wake-up of the process. */
  #delayOf({ clock, intervalMs }: HousekeepingTask): number {
    if (clock !== undefined || intervalMs % SECOND_MS !== 0) {
      return intervalMs;
    }
    const ageMs = Math.floor(this.#runtime.clock.monotonicMs()) - this.#startedAtMs;
    return Math.round((ageMs + intervalMs) / SECOND_MS) * SECOND_MS - ageMs;
  }

  async #runOnce(task: HousekeepingTask): Promise<void> {
    const { logger, stalls } = this.#runtime;
    const work = { operation: `the periodic task "${task.name}"` };
    try {
      await task.run();
      stalls?.resolved(work);
    } catch (error) {
      if (this.#isStopped) {
        logger.debug({ task: task.name, error }, "housekeeping failed while the broker stops");
        return;
      }
      stalls?.[task.intervalMs <= RETRY_LOOP_MS_MAX ? "retrying" : "blocked"](work, error);
      logger.error({ task: task.name, error }, "housekeeping failed; it is tried again");
    }
  }
}
