// Time for tests of state machines: it moves only when the test advances it, and everything happens
// inside `turn` and `advance`.

import type { Clock, Timer } from "@millrace/runtime";

interface Alarm {
  readonly atMs: number;
  readonly callback: () => void;
}

export class ModelClock implements Clock {
  #monotonicMs = 0;
  #wallOffsetMs: number;
  #deferred: (() => void)[] = [];
  readonly #alarms = new Set<Alarm>();

  /** @param nowMs the wall clock at the start */
  constructor(nowMs = 1_700_000_000_000) {
    this.#wallOffsetMs = nowMs;
  }

  /** The timers that have neither fired nor been cancelled. */
  get timerCount(): number {
    return this.#alarms.size;
  }

  nowMs(): number {
    return Math.floor(this.#wallOffsetMs + this.#monotonicMs);
  }

  monotonicMs(): number {
    return this.#monotonicMs;
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    const alarm = { atMs: this.#monotonicMs + delayMs, callback };
    this.#alarms.add(alarm);
    return { cancel: () => void this.#alarms.delete(alarm) };
  }

  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => void this.setTimer(delayMs, resolve));
  }

  defer(callback: () => void): void {
    this.#deferred.push(callback);
  }

  /**
   * One turn of the event loop in Node's order: timers that are due, `input`, then what was
   * deferred. Work that is deferred again waits for the next turn.
   */
  turn(input?: () => void): void {
    for (let alarm = this.#next(); alarm !== undefined; alarm = this.#next()) {
      this.#alarms.delete(alarm);
      alarm.callback();
    }
    input?.();
    for (const callback of this.#deferred.splice(0)) {
      callback();
    }
  }

  /** Runs turns until there is nothing left to do at this time. */
  settle(): void {
    while (this.#deferred.length > 0 || this.#next() !== undefined) {
      this.turn();
    }
  }

  /** Lets time pass: settles now, and whenever a timer fires. */
  advance(ms: number): void {
    const endMs = this.#monotonicMs + ms;
    this.settle();
    for (let next = this.#next(endMs); next !== undefined; next = this.#next(endMs)) {
      this.#monotonicMs = next.atMs;
      this.settle();
    }
    this.#monotonicMs = endMs;
  }

  /** Pauses the process for `ms`: the next turn finds its timers late. */
  pause(ms: number): void {
    this.#monotonicMs += ms;
  }

  /** The wall clock is set, back or forward. */
  jump(ms: number): void {
    this.#wallOffsetMs += ms;
  }

  /** The first timer up to `endMs`, by default now. */
  #next(endMs = this.#monotonicMs): Alarm | undefined {
    let next: Alarm | undefined;
    for (const alarm of this.#alarms) {
      if (alarm.atMs <= endMs && (next === undefined || alarm.atMs < next.atMs)) {
        next = alarm;
      }
    }
    return next;
  }
}
