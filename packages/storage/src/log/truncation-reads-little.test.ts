import { Simulation } from "@millrace/simulation";
import { expect, it } from "vitest";
import { appendFlushed, createLog, openManager, valuesOf, wrapFiles } from "../testdata/harness.js";

it("cuts the end of a segment without reading all of it", async () => {
  const simulation = new Simulation({ seed: 1 });
  await simulation.run(async () => {
    let readBytes = 0;
    const plain = simulation.node("broker").runtime();
    const fileSystem = wrapFiles(plain.fileSystem, (file) => ({
      read: (target, position) => {
        readBytes += target.length;
        return file.read(target, position);
      },
    }));
    const runtime = { ...plain, fileSystem };
    const first = await openManager({ runtime });
    const log = await createLog(first);
    const values = ["x".repeat(10_000)];
    for (let count = 0; count < 300; count++) {
      await appendFlushed(log, { values });
    }
    // With it comes what a start needs of the producers so far.
    await first.close();
    const second = await openManager({ runtime });
    const again = second.getLog("events", 0);
    if (again === undefined) {
      throw new Error("the log is gone");
    }
    await appendFlushed(again, { values });
    await appendFlushed(again, { values });
    readBytes = 0;
    await again.truncateTo(301);
    expect(readBytes).toBeLessThan(again.sizeBytes / 2);
    await appendFlushed(again, { values: ["after"] });
    await second.close();
    const third = await openManager({ runtime });
    const after = third.getLog("events", 0);
    expect(after?.damage).toBeUndefined();
    expect((await valuesOf(after as never)).get(301)).toBe("after");
    await third.close();
  });
});
