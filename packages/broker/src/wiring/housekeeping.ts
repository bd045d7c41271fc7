// The broker's periodic work: retention, closing idle connections, and retrying logs that could not
// be created. A round that is still running is not started again.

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
  /** By the second since the start: the tasks that share that wake-up of the process. */
  readonly #due = new Map<number, HousekeepingTask[]>();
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
    const { clock = this.#runtime.clock, intervalMs } = task;
    if (task.clock === undefined && intervalMs % SECOND_MS === 0) {
      this.#startInStep(task);
    } else {
      const timer = clock.setTimer(intervalMs, () => this.#begin(task));
      this.#timers.set(task, timer);
    }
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

  /** Tasks with intervals of whole seconds stay in step, and those that are due together share a timer. */
  #startInStep(task: HousekeepingTask): void {
    const { clock } = this.#runtime;
    const ageMs = Math.floor(clock.monotonicMs()) - this.#startedAtMs;
    const second = Math.round((ageMs + task.intervalMs) / SECOND_MS);
    const tasks = this.#due.get(second) ?? [];
    if (tasks.push(task) > 1) {
      return;
    }
    this.#due.set(second, tasks);
    const timer = clock.setTimer(second * SECOND_MS - ageMs, () => {
      this.#due.delete(second);
      for (const due of tasks) {
        this.#begin(due);
      }
    });
    this.#timers.set(task, timer);
  }

  #begin(task: HousekeepingTask): void {
    const round = this.#runOnce(task).finally(() => {
      this.#running.delete(task);
      this.start(task);
    });
    this.#running.set(task, round);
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
