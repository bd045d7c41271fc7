// Loaded into each broker. It notes the CPU time of the event loop's longest turn, which a busy
// machine changes little. The harness reads and resets that through the inspector.

import { openSync, readSync } from "node:fs";
import { isMainThread } from "node:worker_threads";

const TICK_MS = 10;

if (isMainThread) {
  const file = openSync("/proc/thread-self/schedstat", "r");
  const bytes = Buffer.alloc(80);
  const cpuMs = (): number =>
    Number.parseInt(bytes.toString("latin1", 0, readSync(file, bytes, 0, bytes.length, 0)), 10) /
    1e6;
  let [lastMs, longestMs] = [cpuMs(), 0];
  const tick = (): void => {
    const nowMs = cpuMs();
    longestMs = Math.max(longestMs, nowMs - lastMs);
    lastMs = nowMs;
  };
  setInterval(tick, TICK_MS).unref();
  Object.assign(globalThis, {
    takeLongestTurnMs(): number {
      tick();
      const taken = longestMs;
      longestMs = 0;
      return taken;
    },
  });
}
