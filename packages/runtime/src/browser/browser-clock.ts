// A browser's clock. Timers of hidden tabs are throttled there: nothing may depend on their being
// punctual.

import type { Clock } from "../clock.js";
import { startLongTimer } from "../timing/long-timer.js";
import { sleepOn } from "../timing/sleep.js";

// Taken at load, so that fake timers which a test installs later do not stop the client.
const { clearTimeout, performance, setTimeout } = globalThis;
const nowMs = Date.now;

const isHidden = (): boolean =>
  (globalThis as { document?: { visibilityState?: string } }).document?.visibilityState ===
  "hidden";

/**
 * In a hidden tab, Chrome runs a chain of timers only once a minute, which would end sessions and
 * locks. A callback that runs as a task of its own begins a new chain.
 */
const timersOn =
  (defer: Clock["defer"]) =>
  (delayMs: number, callback: () => void): (() => void) => {
    let isCancelled = false;
    const run = (): void => (isCancelled ? undefined : callback());
    const timer = setTimeout(() => (isHidden() ? defer(run) : run()), delayMs);
    return () => {
      isCancelled = true;
      clearTimeout(timer);
    };
  };

/** Runs callbacks as tasks, in order, without the 4 ms that browsers add to nested timers. */
function createDefer(): (callback: () => void) => void {
  if (typeof MessageChannel === "undefined") {
    // jsdom has none.
    return (callback) => void setTimeout(callback, 0);
  }
  const queue: (() => void)[] = [];
  let channel: MessageChannel | undefined;
  const runNext = (): void => {
    const callback = queue.shift();
    if (queue.length === 0) {
      // An open port keeps a Node process (where this runs in tests) alive; browsers do not care.
      channel?.port1.close();
      channel = undefined;
    }
    callback?.();
  };
  return (callback) => {
    queue.push(callback);
    if (channel === undefined) {
      channel = new MessageChannel();
      channel.port1.onmessage = runNext;
    }
    channel.port2.postMessage(null);
  };
}

export const createBrowserClock = (): Clock => {
  const defer = createDefer();
  const startTimer = timersOn(defer);
  const clock: Clock = {
    nowMs,
    monotonicMs: () => performance.now(),
    setTimer: (delayMs, callback) => startLongTimer(startTimer, delayMs, callback),
    sleep: (delayMs, signal) => sleepOn(clock, delayMs, signal),
    defer,
  };
  return clock;
};
