import { createSimRuntime } from "@millrace/simulation";
import { expect, it } from "vitest";
import { appendFlushed, createLog, openManager, valuesOf } from "../testdata/harness.js";

it("refuses a write that cannot open its file, and takes the next one", async () => {
  const { simulation, node } = createSimRuntime();
  await simulation.run(async () => {
    const first = await openManager({ runtime: node.runtime() });
    await appendFlushed(await createLog(first), { values: ["a"] });
    await first.close();

    const manager = await openManager({ runtime: node.runtime() });
    const [log] = manager.logs();
    node.disk.setMaxOpenFiles(0);
    await expect(appendFlushed(log, { values: ["b"] })).rejects.toMatchObject({
      code: "KAFKA_STORAGE_ERROR",
    });
    node.disk.setMaxOpenFiles(Number.POSITIVE_INFINITY);
    await appendFlushed(log, { values: ["c"] });
    expect([...(await valuesOf(log)).values()]).toEqual(["a", "c"]);
    await manager.close();
  });
});
