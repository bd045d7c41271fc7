import { createSimRuntime } from "@millrace/simulation";
import { expect, it } from "vitest";
import { parseLogConfig } from "../index.js";
import { createLog, openManager } from "../testdata/harness.js";
import { appendKeyed } from "../testdata/keyed-log.js";

it("compacts an idle log whose active segment is beyond a lowered segment.bytes", async () => {
  const { simulation, runtime } = createSimRuntime();
  await simulation.run(async () => {
    const manager = await openManager({ runtime });
    const config = { "cleanup.policy": "compact" };
    const log = await createLog(manager, config);
    for (let count = 0; count < 50; count++) {
      await appendKeyed(log, { records: [{ key: "a", value: "v".repeat(100) }] }, runtime.compute);
    }
    const clean = () => manager.cleaner.clean({ nowMs: runtime.clock.nowMs() });
    expect(await clean()).toEqual([]);
    log.updateConfig(parseLogConfig({ ...config, "segment.bytes": "2000" }));
    expect(await clean()).toMatchObject([{ recordsRead: 50, recordsKept: 1 }]);
    await manager.close();
  });
});
