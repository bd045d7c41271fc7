// Time goes on behind a gate, but while it is shut no timer fires: the clock of a process that is
// frozen.

import type { Clock } from "@millrace/runtime";
import type { Gate } from "./gate.js";

export function gatedClock(clock: Clock, gate: Gate): Clock {
  return {
    nowMs: () => clock.nowMs(),
    monotonicMs: () => clock.monotonicMs(),
    setTimer: (delayMs, callback, options) => {
      let isCancelled = false;
      const fire = (): void => {
        if (!isCancelled) {
          callback();
        }
      };
      const timer = clock.setTimer(delayMs, () => gate.pass(fire), options);
      return {
        cancel: () => {
          isCancelled = true;
          timer.cancel();
        },
      };
    },
    sleep: async (delayMs, signal) => {
      await clock.sleep(delayMs, signal);
      await gate.opened();
    },
    defer: (callback) => clock.defer(() => gate.pass(callback)),
  };
}
