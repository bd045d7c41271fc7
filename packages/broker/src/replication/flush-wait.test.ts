import { createSimRuntime } from "@millrace/simulation";
import { expect, it } from "vitest";
import { FlushWait } from "./flush-wait.js";

/** Returns how long the wait takes for logs that are flushed after these times. */
async function waitFor(flushesMs: readonly number[]) {
  const { simulation, node } = createSimRuntime();
  const { clock } = node.runtime();
  return await simulation.run(async () => {
    const wait = new FlushWait(clock);
    for (const afterMs of flushesMs) {
      const log = { flushedOffset: afterMs === 0 ? 1 : 0, logEndOffset: 1 };
      wait.add(log);
      clock.setTimer(afterMs, () => {
        log.flushedOffset = 1;
        wait.moved(log);
      });
    }
    const startMs = clock.monotonicMs();
    await wait.wait();
    expect(wait.isWaiting).toBe(false);
    return Math.round(clock.monotonicMs() - startMs);
  });
}

it.each([
  ["does not wait for flushed logs", [0, 0], 0],
  ["ends with the last flush", [1, 4, 2], 4],
  ["gives up on a slow log", [1, 60_000], 10],
])("%s", async (_, flushesMs, expected) => {
  expect(await waitFor(flushesMs)).toBe(expected);
});
