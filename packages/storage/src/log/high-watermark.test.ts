import { createSimRuntime } from "@millrace/simulation";
import { describe, expect, it } from "vitest";
import { appendFlushed, createLog, openManager } from "../testdata/harness.js";

describe("what is known to be committed", () => {
  it("is still known after a power cut, and never more than the log has", async () => {
    const { simulation, node } = createSimRuntime();
    await simulation.run(async () => {
      const manager = await openManager({ runtime: node.runtime() });
      const log = await createLog(manager);
      for (let index = 0; index < 5; index++) {
        await appendFlushed(log, { values: [`value-${index}`] });
      }
      expect(log.committed.offset).toBe(0);
      // Other replicas may have more than this one.
      log.committed.moveTo(7);
      expect(log.committed.offset).toBe(5);
      log.committed.moveTo(4);
      await simulation.sleep(60_000);
      node.crash({ powerLoss: true });

      const again = await openManager({ runtime: node.runtime() });
      expect(again.getLog("events", 0)?.committed.offset).toBe(4);
      await again.close();
    });
  });

  it("does not speak of records that came in place of others", async () => {
    const { simulation, node } = createSimRuntime();
    await simulation.run(async () => {
      const manager = await openManager({ runtime: node.runtime() });
      const log = await createLog(manager);
      for (let index = 0; index < 5; index++) {
        await appendFlushed(log, { values: [`value-${index}`] });
      }
      log.committed.moveTo(5);
      await simulation.sleep(60_000);
      await log.truncateTo(2);
      for (let index = 0; index < 3; index++) {
        await appendFlushed(log, { values: [`other-${index}`] });
      }
      node.crash({ powerLoss: true });

      const again = await openManager({ runtime: node.runtime() });
      expect(again.getLog("events", 0)).toMatchObject({
        committed: { offset: 2 },
        logEndOffset: 5,
      });
      await again.close();
    });
  });
});
