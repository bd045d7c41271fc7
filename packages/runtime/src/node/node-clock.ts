// Node's clock. Timers are unref'd unless a caller waits for them: a client that is about to retry
// must not see its process end because its only connection is gone. Timers keep no async context,
// because they often outlive the request that has started them.

import type { Clock } from "../clock.js";
import { startLongTimer } from "../timing/long-timer.js";
import { sleepOn } from "../timing/sleep.js";
import { background } from "./node-contexts.js";
import {
  clearTimeout,
  monotonicMs,
  nowMs,
  setImmediate,
  setTimeout,
  timerProblem,
} from "./real-time.js";

const startTimer = (delayMs: number, callback: () => void): (() => void) => {
  const timeout = background.runInAsyncScope(setTimeout, undefined, callback, delayMs).unref();
  return () => clearTimeout(timeout);
};

const startKeepingTimer = (delayMs: number, callback: () => void): (() => void) => {
  const timeout = background.runInAsyncScope(setTimeout, undefined, callback, delayMs);
  return () => clearTimeout(timeout);
};

/** The process's clock. */
export const nodeClock: Clock = {
  problem: timerProblem,
  nowMs,
  monotonicMs,
  setTimer: (delayMs, callback, { keepsAlive = false } = {}) =>
    startLongTimer(keepsAlive ? startKeepingTimer : startTimer, delayMs, callback),
  sleep: (delayMs, signal) => sleepOn(nodeClock, delayMs, signal),
  defer: (callback) => void background.runInAsyncScope(setImmediate, undefined, callback),
};
