import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { createSimRuntime } from "@millrace/simulation";
import { describe, expect, it } from "vitest";
import type { Log } from "../index.js";
import { appendFlushed, createLog, openManager } from "../testdata/harness.js";
import { Scrubber } from "./scrubber.js";

const MINUTE_MS = 60_000;

function liveBytes(): number {
  setFlagsFromString("--expose-gc");
  (runInNewContext("gc") as () => void)();
  return process.memoryUsage().heapUsed;
}

describe("the scrubber", () => {
  it("keeps nothing of its earlier steps", async () => {
    const { simulation, runtime } = createSimRuntime();
    await simulation.run(async () => {
      let steps = 0;
      const scrub = async () => {
        steps++;
        return { verifiedBytes: 1, damage: undefined, next: {} };
      };
      const logs = () => [{ topic: "endless", partition: 0, scrub } as unknown as Log];
      const storage = { scrubBytesPerSecond: 1_000 };
      const scrubber = new Scrubber({ runtime, path: "/data", storage, logs });
      scrubber.start();
      await simulation.sleep(MINUTE_MS + 5_000);
      const before = liveBytes();
      await simulation.sleep(MINUTE_MS);
      expect(steps).toBeGreaterThan(50_000);
      expect((liveBytes() - before) / steps).toBeLessThan(20);
      await scrubber.stop();
    });
  });

  it("leaves no more segments open than the index cache allows", async () => {
    const { simulation, node, runtime } = createSimRuntime();
    await simulation.run(async () => {
      const first = await openManager({ runtime });
      const log = await createLog(first, { "segment.bytes": "200", "retention.ms": "-1" });
      for (let count = 0; count < 700; count++) {
        await appendFlushed(log, { values: ["x".repeat(100)] });
      }
      await first.close();
      const config = { scrubBytesPerSecond: 1e6 };
      const manager = await openManager({ runtime: node.runtime(), config });
      const before = node.disk.openFileCount;
      await simulation.sleep(5 * MINUTE_MS);
      expect(manager.scrubTotals.passes).toBe(1);
      expect(node.disk.openFileCount - before).toBeLessThanOrEqual(512);
      await manager.close();
    });
  });
});
