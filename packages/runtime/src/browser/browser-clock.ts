// A browser's clock. Timers of hidden tabs are throttled there: nothing may depend on their being
// punctual.

import type { Clock } from "../clock.js";
import { startLongTimer } from "../timing/long-timer.js";
import { sleepOn } from "../timing/sleep.js";

// Taken at load, so that fake timers which a test installs later do not stop the client.
const { clearTimeout, performance, setTimeout } = globalThis;
const nowMs = Date.now;

const startTimer = (delayMs: number, callback: () => void): (() => void) => {
  const timer = setTimeout(callback, delayMs);
  return () => clearTimeout(timer);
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
  const clock: Clock = {
    nowMs,
    monotonicMs: () => performance.now(),
    setTimer: (delayMs, callback) => startLongTimer(startTimer, delayMs, callback),
    sleep: (delayMs, signal) => sleepOn(clock, delayMs, signal),
    defer: createDefer(),
  };
  return clock;
};
