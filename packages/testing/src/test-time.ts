// The time that the brokers and clients of a test share. An advance moves their wall clocks and
// their job clocks.

import { type Duration, duration, integerFrom, readArgument, rule } from "@millrace/client-core";
import type { Clock, Timer, TimerOptions } from "@millrace/runtime";
import { type ClockWithJobs, type JobClock, silentLogger, sleepOn } from "@millrace/runtime";
import { createNodeRuntime, nodeClock } from "@millrace/runtime/node";
import { Millrace, type MillraceOptions } from "millrace";

/** The brokers are idle when they have touched no file in this many ticks of a millisecond. */
const IDLE_TICKS = 25;
/** Brokers under a steady load never become idle. */
const TICKS_MAX = 1_000;
/** Ten years. A larger number is probably a point in time. */
const ADVANCE_MS_MAX = 3_653 * 86_400_000;

const startTime = rule<Date | number>(
  "a Date, or milliseconds since 1970",
  (time) => typeof time !== "string" && Number.isSafeInteger(Number(time)) && Number(time) >= 0,
);

export class TestTime {
  /** The distance of the start from the real time. */
  readonly #shiftMs: number;
  #advancedMs = 0;
  #workCount = 0;
  /** One function for each pending timer of a job clock, which sets it for its remaining time. */
  readonly #timers = new Set<() => void>();

  constructor(startAt?: Date | number) {
    this.#shiftMs =
      startAt === undefined
        ? 0
        : Number(readArgument(startAt, "startAt", startTime)) - nodeClock.nowMs();
  }

  /** Returns a clock that follows `real`, and the advances. */
  clockOver(real: Clock): ClockWithJobs {
    const clock: Clock = {
      nowMs: () => real.nowMs() + this.#shiftMs + this.#advancedMs,
      monotonicMs: () => real.monotonicMs(),
      setTimer: (delayMs, callback, options) => real.setTimer(delayMs, callback, options),
      sleep: (delayMs, signal) => real.sleep(delayMs, signal),
      defer: (callback) => real.defer(callback),
    };
    const advancedMs = (): number => this.#advancedMs;
    const jobs: JobClock = {
      ...clock,
      get advancedMs() {
        return advancedMs();
      },
      monotonicMs: () => real.monotonicMs() + advancedMs(),
      setTimer: (delayMs, callback, options) => this.#setTimer(real, delayMs, callback, options),
      sleep: (delayMs, signal) => sleepOn(jobs, delayMs, signal),
    };
    return { ...clock, jobs };
  }

  /** Returns a client that follows the advances, unless the options choose its runtime. */
  client(options: MillraceOptions): Millrace {
    const platform = createNodeRuntime({ logger: silentLogger });
    const runtime = { ...platform, clock: this.clockOver(platform.clock) };
    return new Millrace({
      logger: silentLogger,
      ...(options.tls === undefined && { runtime }),
      ...options,
    });
  }

  /** Records that a broker is at work. */
  noteWork(): void {
    this.#workCount++;
  }

  async advance(time: Duration): Promise<void> {
    const ms = readArgument(time, "advance", duration(integerFrom(0, ADVANCE_MS_MAX)));
    if (nodeClock.problem !== undefined) {
      throw new Error(`advance: ${nodeClock.problem}`);
    }
    // A handler that has just failed reports that first, so that its backoff begins before the jump.
    await this.#whenIdle();
    this.#advancedMs += ms;
    for (const set of this.#timers) {
      set();
    }
    await this.#whenIdle();
  }

  async #whenIdle(): Promise<void> {
    let idleTicks = 0;
    for (let tick = 0; tick < TICKS_MAX && idleTicks < IDLE_TICKS; tick++) {
      const before = this.#workCount;
      await nodeClock.sleep(1);
      idleTicks = this.#workCount === before ? idleTicks + 1 : 0;
    }
  }

  #setTimer(real: Clock, delayMs: number, callback: () => void, options?: TimerOptions): Timer {
    const nowMs = (): number => real.monotonicMs() + this.#advancedMs;
    const dueMs = nowMs() + delayMs;
    let timer: Timer | undefined;
    const cancel = (): void => {
      timer?.cancel();
      this.#timers.delete(set);
    };
    const fire = (): void => {
      cancel();
      callback();
    };
    const set = (): void => {
      timer?.cancel();
      timer = real.setTimer(Math.max(0, Math.ceil(dueMs - nowMs())), fire, options);
    };
    this.#timers.add(set);
    set();
    return { cancel };
  }
}
