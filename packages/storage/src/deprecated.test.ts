import { createSimRuntime } from "@millrace/simulation";
import { expect, it } from "vitest";
import { storageConfigOf } from "./deprecated.js";
import {
  dumpSegment,
  JournalOverlay,
  storageConfigDefaults,
  verifyDirectory,
  verifySnapshots,
} from "./index.js";
import { appendFlushed, batchOf, createLog, openManager } from "./testdata/harness.js";

async function collect<T>(items: AsyncIterable<T>) {
  const all: T[] = [];
  for await (const item of items) {
    all.push(item);
  }
  return all;
}

it("takes either name of the synchronous limit", () => {
  for (const name of ["synchronousWriteBytesMax", "synchronousBytesMax"]) {
    expect(storageConfigOf({ ...storageConfigDefaults, [name]: 7 }).synchronousBytesMax).toBe(7);
  }
});

it("verifies and dumps a directory through the deprecated forms", async () => {
  const { simulation, node } = createSimRuntime();
  await simulation.run(async () => {
    const runtime = node.runtime();
    const { fileSystem, compute } = runtime;
    const manager = await openManager({ runtime });
    const log = await createLog(manager);
    await appendFlushed(log, { values: ["a", "b"] });
    await appendFlushed(log, { values: ["c"] });
    expect([log.producerCount, log.hasUnsynced]).toEqual([0, false]);
    await manager.close();

    expect(await collect(verifyDirectory(fileSystem, "/data", { compute }))).toMatchObject([
      { kind: "summary", summary: { logs: 1, batches: 2, records: 3, findings: 0 } },
    ]);
    expect(await verifySnapshots(runtime, "/data/events-0")).toEqual([]);

    const path = "/data/events-0/00000000000000000000.log";
    const kinds = async () =>
      (await collect(dumpSegment(fileSystem, path, { compute }))).map(({ kind }) => kind);
    expect(await kinds()).toEqual(["batch", "batch"]);
    node.disk.replaceContent(path, node.disk.peek(path).slice(0, -1));
    expect(await kinds()).toEqual(["batch", "rest"]);
    await expect(collect(dumpSegment(fileSystem, "/none.log", { compute }))).rejects.toMatchObject({
      code: "NOT_FOUND",
    });
  });
});

it("shows what only the commit journal holds after a crash", async () => {
  const { simulation, node } = createSimRuntime();
  await simulation.run(async () => {
    const manager = await openManager({ runtime: node.runtime(), config: { syncsAtOnceMax: 1 } });
    const logs = await Promise.all([0, 1, 2].map((partition) => createLog(manager, {}, partition)));
    for (let round = 0; round < 4; round++) {
      await Promise.all(logs.map((log) => appendFlushed(log, { values: ["value"] })));
    }
    node.crash();
    const path = "/data/events-2/00000000000000000000.log";
    const whole = node.disk.peek(path).slice();
    node.disk.replaceContent(path, whole.slice(0, -batchOf({ values: ["value"] }).length));

    const runtime = node.runtime();
    const overlay = await JournalOverlay.open(runtime, "/data");
    const view = overlay.view("events-2", 0, await runtime.fileSystem.open(path, "read"));
    const bytes = new Uint8Array(await view.size());
    await view.read(bytes, 0);
    expect(bytes).toEqual(whole);
    await overlay.close();
  });
});
