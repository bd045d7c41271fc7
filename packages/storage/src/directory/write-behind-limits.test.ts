import { expect, it } from "vitest";
import { appendFlushed, createLog, valuesOf } from "../testdata/harness.js";
import { BATCH_BYTES, segmentPath, withLog } from "../testdata/log-scene.js";

const storage = { syncsAtOnceMax: 1, reserveBytes: 1 << 20 };

/** Lets five replicated logs share the journal. Returns what appends a value to each. */
async function shareJournal({ manager, runtime }) {
  const logs = await Promise.all([1, 2, 3, 4, 0].map((each) => createLog(manager, {}, each)));
  for (const log of logs) {
    log.hasOtherReplicas = true;
  }
  const append = (value) => Promise.all(logs.map((log) => appendFlushed(log, { values: [value] })));
  await append("value");
  await runtime.clock.sleep(20);
  return append;
}

it("writes a file as soon as 32 KiB wait for it", () =>
  withLog({ storage }, async (scene) => {
    const append = await shareJournal(scene);
    await append("x".repeat(20_000));
    expect(scene.disk.peek(segmentPath(0)).length).toBe(BATCH_BYTES);
    await append("x".repeat(20_000));
    expect(scene.disk.peek(segmentPath(0)).length).toBe(scene.log.sizeBytes);
  }));

it("defers nothing with a limit of 0", () =>
  withLog({ storage: { ...storage, writeBehindBytes: 0 } }, async (scene) => {
    const append = await shareJournal(scene);
    await append("value");
    expect(scene.disk.peek(segmentPath(0)).length).toBe(2 * BATCH_BYTES);
  }));

it("stops when a deferred write fails, and loses nothing", () =>
  withLog({ storage }, async (scene) => {
    const append = await shareJournal(scene);
    await append("deferred");
    scene.disk.impair({ kind: "write", code: "IO_ERROR", inPath: segmentPath(0) });
    expect((await scene.manager.failed).message).toContain("from the commit journal failed");
    scene.disk.impair(undefined);
    expect((await valuesOf(await scene.restart())).get(1)).toBe("deferred");
  }));
