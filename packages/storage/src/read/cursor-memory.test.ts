import { setImmediate } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { createSimRuntime } from "@millrace/simulation";
import { expect, it } from "vitest";
import { appendFlushed, createLog, openManager } from "../testdata/harness.js";

it("frees a deleted segment in which a reader had stopped", async () => {
  const { simulation, runtime } = createSimRuntime();
  const { log, segment } = await simulation.run(async () => {
    const log = await createLog(await openManager({ runtime, config: { tailCacheBytes: 0 } }));
    await appendFlushed(log, { values: ["read"] });
    await appendFlushed(log, { values: ["unread"] });
    await log.rollSegment();
    await log.read({ offset: 0, endOffset: 2, maxBytes: 1, minOneBatch: true });
    const segment = new WeakRef(log.compacted.parts.segments.at(0));
    await log.deleteRecordsBefore(2);
    await appendFlushed(log, { values: ["kept"] });
    await simulation.sleep(120_000);
    return { log, segment };
  });

  // A weak reference keeps its target until the current task has ended.
  await setImmediate();
  setFlagsFromString("--expose-gc");
  runInNewContext("gc")();
  expect(segment.deref()?.path).toBeUndefined();
  expect(log.logStartOffset).toBe(2);
});
