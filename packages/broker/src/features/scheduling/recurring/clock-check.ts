// Compares the stored times of a schedule's partition with the clock, at a start and after a jump.
// Only an envelope that was appended in the future can have a time from a wrong clock.
// - A schedule returns to the runs that it has skipped.
// - A record with `delayMs` waits for that long from now on, by the monotonic clock. Its stored time
//   stays, because the present clock may be the wrong one.

import type { DecodedRecord, Offset } from "@millrace/protocol";
import { decodeEnvelope } from "@millrace/protocol";
import { jobClock } from "@millrace/runtime";
import type { SchedulerContext } from "../context.js";
import { type WaitingRecord, WaitingRecords } from "../waiting/waiting-records.js";
import { CLOCK_SLACK_MS } from "./run-times.js";
import type { Schedules } from "./schedules.js";

export class ClockCheck {
  readonly #context: SchedulerContext;
  readonly #schedules: Schedules;
  /** The wall clock minus the monotonic clock, at the last check. */
  #differenceMs = Number.POSITIVE_INFINITY;
  /** The records from the future, with their due times by the monotonic clock. */
  #early = new WaitingRecords();
  #isChecking = false;

  constructor(context: SchedulerContext, schedules: Schedules) {
    this.#context = context;
    this.#schedules = schedules;
  }

  /** Starts a check at the first call, and whenever the clock has jumped. */
  look(): void {
    const { clock } = this.#context.services.runtime;
    const differenceMs = clock.nowMs() - clock.monotonicMs();
    if (!this.#isChecking && Math.abs(differenceMs - this.#differenceMs) > CLOCK_SLACK_MS) {
      this.#differenceMs = differenceMs;
      void this.#checkUntilDone();
    }
  }

  /** Returns the next record from the future whose delay has passed, once. */
  takeDue(): WaitingRecord | undefined {
    const { services, waiting } = this.#context;
    const nowMs = jobClock(services.runtime.clock).monotonicMs();
    for (let due = this.#early.takeDue(nowMs); due; due = this.#early.takeDue(nowMs)) {
      this.#early.remove(due.offset);
      if (waiting.get(due.offset) !== undefined) {
        return due;
      }
    }
    return undefined;
  }

  async #checkUntilDone(): Promise<void> {
    this.#isChecking = true;
    await this.#context.log.retryWhileLed("checking the schedule's times", () => this.#check());
    this.#isChecking = false;
  }

  async #check(): Promise<void> {
    const { index, log, services, waiting } = this.#context;
    const { clock } = services.runtime;
    const futureMs = clock.nowMs() + CLOCK_SLACK_MS;
    const startMs = jobClock(clock).monotonicMs();
    this.#early = new WaitingRecords();
    this.#schedules.endClockReports();
    const end = index.progress.newestAppendMs > futureMs ? index.progress.position : 0;
    const schedules: Offset[] = [];
    const note = ({ offset, timestamp, value }: DecodedRecord): void => {
      const record = waiting.get(offset);
      if (record === undefined || value === null || timestamp <= futureMs) {
        return;
      }
      const { isDelay, label, timeMs } = decodeEnvelope(value);
      if (label?.kind === "schedule") {
        schedules.push(offset);
      } else if (isDelay || label?.kind === "run") {
        this.#early.add({ ...record, dueAtMs: startMs + (isDelay ? timeMs : 0) });
      }
    };
    for (const page of waiting.pages(0, end)) {
      await log.read(
        page.map(({ offset }) => offset),
        note,
      );
    }
    await Promise.all(schedules.map((offset) => this.#schedules.rewind(offset)));
  }
}
