// Notices a run that stays behind because its options let few handlers work at once. Pure.

import type { RunSchedule, RunScheduleOptions } from "./run-schedule.js";

/** A shorter backlog is an ordinary burst. */
const BACKLOG_RECORDS = 500;

const ONE_HANDLER =
  'Records wait, because run() awaits one handler at a time. Pass { concurrency: 100, orderBy: "key" }, or { transactional: true } for a handler that only sends.';
const ONE_FOR_EACH_PARTITION =
  'Records wait although handlers are free, because each partition runs one record at a time. Pass { orderBy: "key" } to run(), unless different keys must keep their order.';

export class RunAdvice {
  readonly #schedule: RunSchedule;
  readonly #options: Pick<RunScheduleOptions, "concurrency" | "orderBy">;
  /** The records that have ended since none was left. */
  #streak = 0;

  constructor(schedule: RunSchedule, options: Pick<RunScheduleOptions, "concurrency" | "orderBy">) {
    this.#schedule = schedule;
    this.#options = options;
  }

  /** Call it after each record. */
  count(): void {
    this.#streak = this.#schedule.startableCount === 0 ? 0 : this.#streak + 1;
  }

  /** A handler that awaits nothing is never found at work, and gains nothing from concurrency. */
  get text(): string | undefined {
    const { concurrency, orderBy } = this.#options;
    if (this.#streak < BACKLOG_RECORDS || this.#schedule.busyCount === 0) {
      return undefined;
    }
    if (concurrency === 1) {
      return ONE_HANDLER;
    }
    return orderBy === "partition" && this.#schedule.hasFreeHandler
      ? ONE_FOR_EACH_PARTITION
      : undefined;
  }
}
