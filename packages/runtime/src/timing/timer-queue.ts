// Many timers on one timer of the platform. Nearly every timer is the timeout of a request, and is
// cancelled long before it is due. Here that costs two steps in a heap, and no call of the platform.
//
// Invariants:
//   1. While timers are pending, the alarm is set for the earliest of them, or before it.
//   2. Timers fire in the order of their due times, and in that of their creation within one time.
//   3. Each fires in a task of its own, so the microtasks of one can still cancel the next.
//   4. Without timers, the alarm ends with the next task. Deno's tests would report it as a leak.

import type { Timer } from "../clock.js";
import { MAX_PLATFORM_DELAY_MS } from "./long-timer.js";

export interface TimerPlatform {
  monotonicMs(): number;
  defer(callback: () => void): void;
  /** Replaces the one alarm. It may ring a little early. */
  setAlarm(delayMs: number, ring: () => void): void;
  clearAlarm(): void;
  /** Sets whether the current alarm keeps the process alive. A new one does not. */
  keepAlive(isKept: boolean): void;
}

const NOT_QUEUED = -1;

class QueuedTimer implements Timer {
  /** The timer's place in the heap. */
  index = NOT_QUEUED;
  dueAtMs = 0;
  ordinal = 0;
  readonly keepsAlive: boolean;
  #callback: (() => void) | undefined;
  readonly #remove: (timer: QueuedTimer) => void;

  constructor(callback: () => void, keepsAlive: boolean, remove: (timer: QueuedTimer) => void) {
    this.#callback = callback;
    this.keepsAlive = keepsAlive;
    this.#remove = remove;
  }

  /** A property, because callers pass it on without its object. */
  readonly cancel = (): void => {
    this.#callback = undefined;
    this.#remove(this);
  };

  fire(): void {
    const callback = this.#callback;
    this.#callback = undefined;
    callback?.();
  }
}

const isBefore = (a: QueuedTimer, b: QueuedTimer): boolean =>
  a.dueAtMs < b.dueAtMs || (a.dueAtMs === b.dueAtMs && a.ordinal < b.ordinal);

export class TimerQueue {
  readonly #platform: TimerPlatform;
  /** A binary min-heap. */
  readonly #heap: QueuedTimer[] = [];
  #createdCount = 0;
  #keepAliveCount = 0;
  #alarmAtMs: number | undefined;
  #isClearingAlarm = false;

  constructor(platform: TimerPlatform) {
    this.#platform = platform;
  }

  add(delayMs: number, callback: () => void, keepsAlive: boolean): Timer {
    const nowMs = this.#platform.monotonicMs();
    const timer = new QueuedTimer(callback, keepsAlive, this.#remove);
    // Rounding keeps the time a small integer, which V8 stores without an allocation.
    timer.dueAtMs = Math.floor(nowMs) + (delayMs > 0 ? Math.ceil(delayMs) : 0);
    timer.ordinal = this.#createdCount++;
    this.#place(timer, this.#heap.push(timer) - 1);
    if (this.#alarmAtMs === undefined || timer.dueAtMs < this.#alarmAtMs) {
      this.#setAlarm(timer.dueAtMs, nowMs);
    }
    if (keepsAlive && ++this.#keepAliveCount === 1) {
      this.#platform.keepAlive(true);
    }
    return timer;
  }

  /** The alarm stays, because the next timer will probably be due after it. */
  readonly #remove = (timer: QueuedTimer): void => {
    if (timer.index === NOT_QUEUED) {
      return;
    }
    const last = this.#heap.pop() as QueuedTimer;
    if (last !== timer) {
      this.#place(last, timer.index);
    }
    timer.index = NOT_QUEUED;
    if (timer.keepsAlive && --this.#keepAliveCount === 0) {
      this.#platform.keepAlive(false);
    }
    if (this.#heap.length === 0 && this.#alarmAtMs !== undefined && !this.#isClearingAlarm) {
      this.#isClearingAlarm = true;
      this.#platform.defer(this.#clearIdleAlarm);
    }
  };

  readonly #clearIdleAlarm = (): void => {
    this.#isClearingAlarm = false;
    if (this.#heap.length === 0) {
      this.#alarmAtMs = undefined;
      this.#platform.clearAlarm();
    }
  };

  #setAlarm(atMs: number, nowMs: number): void {
    this.#alarmAtMs = atMs;
    const delayMs = Math.min(Math.max(0, Math.ceil(atMs - nowMs)), MAX_PLATFORM_DELAY_MS);
    this.#platform.setAlarm(delayMs, this.#ring);
    if (this.#keepAliveCount > 0) {
      this.#platform.keepAlive(true);
    }
  }

  readonly #ring = (): void => {
    const nowMs = this.#platform.monotonicMs();
    this.#alarmAtMs = undefined;
    while (this.#heap.length > 0) {
      const first = this.#heap[0] as QueuedTimer;
      if (first.dueAtMs > nowMs) {
        this.#setAlarm(first.dueAtMs, nowMs);
        return;
      }
      this.#remove(first);
      this.#platform.defer(() => first.fire());
    }
  };

  /** Fills the gap at `from` with the timer, which moves up or down until the heap is in order. */
  #place(timer: QueuedTimer, from: number): void {
    const heap = this.#heap;
    let gap = from;
    while (gap > 0 && isBefore(timer, heap[(gap - 1) >> 1] as QueuedTimer)) {
      gap = this.#move(heap[(gap - 1) >> 1] as QueuedTimer, gap);
    }
    while (2 * gap + 1 < heap.length) {
      const left = heap[2 * gap + 1] as QueuedTimer;
      const right = heap[2 * gap + 2];
      const child = right !== undefined && isBefore(right, left) ? right : left;
      if (!isBefore(child, timer)) {
        break;
      }
      gap = this.#move(child, gap);
    }
    this.#move(timer, gap);
  }

  /** Returns the timer's former place. */
  #move(timer: QueuedTimer, to: number): number {
    const from = timer.index;
    this.#heap[to] = timer;
    timer.index = to;
    return from;
  }
}
