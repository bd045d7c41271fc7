import { createSimRuntime } from "@millrace/simulation";
import { expect, it } from "vitest";
import { appendFlushed, createLog, openManager } from "../testdata/harness.js";
import { appendBatches, BATCH_BYTES, segmentPath, withLog } from "../testdata/log-scene.js";

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

it("finds damage in an active segment that no reader asks for", () =>
  withLog({ storage: { scrubBytesPerSecond: 1e6 } }, async ({ disk, log, runtime }) => {
    await appendBatches(log, 3);
    disk.flipBit(segmentPath(0), 8 * (BATCH_BYTES - 3));
    await runtime.clock.sleep(2 * MINUTE_MS);
    expect(log.damage).toContain("byte 0");
  }));

it.each([
  { scrubPassMsMax: undefined, passes: 0 },
  { scrubPassMsMax: 2 * HOUR_MS, passes: 1 },
])("raises a low rate only for a limit of $scrubPassMsMax ms", ({ passes, scrubPassMsMax }) =>
  withLog({ storage: { scrubBytesPerSecond: 0.1, scrubPassMsMax } }, async (scene) => {
    await appendBatches(scene.log, 200);
    await scene.runtime.clock.sleep(2 * HOUR_MS + 2 * MINUTE_MS);
    expect(scene.manager.scrubTotals.passes).toBe(passes);
  }),
);

it("goes on inside a large log after a restart", async () => {
  const { simulation, node, runtime } = createSimRuntime();
  const config = { scrubBytesPerSecond: 100_000 };
  await simulation.run(async () => {
    const first = await openManager({ runtime, config });
    const log = await createLog(first, { "segment.bytes": "1000000" });
    for (let count = 0; count < 12; count++) {
      await appendFlushed(log, { values: ["x".repeat(900_000)] });
    }
    await simulation.sleep(MINUTE_MS + 95_000);
    await first.close();
    const second = await openManager({ runtime: node.runtime(), config });
    await simulation.sleep(10 * MINUTE_MS);
    expect(second.scrubTotals.passes).toBe(1);
    expect(Math.round(second.scrubTotals.verifiedBytes / 900_000)).toBe(2);
  });
});
