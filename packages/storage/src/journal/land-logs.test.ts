import { createSimRuntime } from "@millrace/simulation";
import { expect, it } from "vitest";
import { landLogs } from "./land-logs.js";

/** Returns when each of six syncs of 2 ms began. */
async function startsOf(pressureAt: (nowMs: number) => number) {
  const { simulation, node } = createSimRuntime();
  const { clock } = node.runtime();
  const starts: number[] = [];
  await simulation.run(async () => {
    const startMs = clock.monotonicMs();
    const nowMs = () => Math.round(clock.monotonicMs() - startMs);
    const land = async () => {
      starts.push(nowMs());
      await clock.sleep(2);
    };
    const logs = Array.from({ length: 6 }, () => ({ land }));
    await landLogs(logs, { clock, atOnceMax: 3, pressure: () => pressureAt(nowMs()) });
  });
  return starts;
}

it("syncs one log at a time, with rests, while the other file has room", async () => {
  expect(await startsOf(() => 0)).toEqual([0, 18, 36, 54, 72, 90]);
});

it("syncs the remaining logs side by side once the other file fills up", async () => {
  expect(await startsOf((nowMs) => (nowMs < 30 ? 0 : 0.5))).toEqual([0, 18, 36, 36, 36, 38]);
});
