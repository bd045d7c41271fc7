// Node's clock. Timers are unref'd unless a caller waits for them: a client that is about to retry
// must not see its process end because its only connection is gone. Timers keep no async context,
// because they often outlive the request that has started them.

import { performance } from "node:perf_hooks";
import type { Clock } from "../clock.js";
import { sleepOn } from "../timing/sleep.js";
import { TimerQueue } from "../timing/timer-queue.js";
import { background } from "./node-contexts.js";
import {
  clearTimeout,
  monotonicMs,
  nowMs,
  setImmediate,
  setTimeout,
  timerProblem,
} from "./real-time.js";

const defer = (callback: () => void): void =>
  void background.runInAsyncScope(setImmediate, undefined, callback);

let alarm: NodeJS.Timeout | undefined;

const timers = new TimerQueue({
  // Bound now, so that a test which replaces `performance.now` does not stop the timers.
  monotonicMs: performance.now.bind(performance),
  defer,
  setAlarm(delayMs, ring) {
    clearTimeout(alarm);
    alarm = background.runInAsyncScope(setTimeout, undefined, ring, delayMs).unref();
  },
  clearAlarm: () => clearTimeout(alarm),
  keepAlive: (isKept) => void (isKept ? alarm?.ref() : alarm?.unref()),
});

/** The process's clock. */
export const nodeClock: Clock = {
  problem: timerProblem,
  nowMs,
  monotonicMs,
  setTimer: (delayMs, callback, options) =>
    timers.add(delayMs, callback, options?.keepsAlive === true),
  sleep: (delayMs, signal) => sleepOn(nodeClock, delayMs, signal),
  defer,
};
