import { createSimRuntime } from "@millrace/simulation";
import { describe, expect, it } from "vitest";
import { appendFlushed, batchOf, createLog, openManager } from "../testdata/harness.js";

describe("the written mark", () => {
  it("tells what the file holds before it is synced, and never what waits to be written", async () => {
    const { simulation, runtime } = createSimRuntime();
    await simulation.run(async () => {
      const log = await createLog(await openManager({ runtime }));
      await appendFlushed(log, { values: ["a"] });
      const heard: (readonly [written: number, flushed: number])[] = [];
      const unsubscribe = log.subscribe(() => heard.push([log.writtenOffset, log.flushedOffset]), {
        hearsWrites: true,
      });
      log.append(batchOf({ values: ["b"] }), { leaderEpoch: 0 });
      expect([log.writtenOffset, log.logEndOffset]).toEqual([1, 2]);
      await log.whenFlushed(1);
      expect(heard).toEqual([
        [2, 1],
        [2, 2],
      ]);
      unsubscribe();
      await appendFlushed(log, { values: ["c"] });
      expect(heard).toHaveLength(2);
    });
  });

  it("never covers what a full disk takes back", async () => {
    const { simulation, node, runtime } = createSimRuntime();
    await simulation.run(async () => {
      const log = await createLog(await openManager({ runtime }));
      await appendFlushed(log, { values: ["a"] });
      let highest = 0;
      log.subscribe(
        () => {
          highest = Math.max(highest, log.writtenOffset);
        },
        { hearsWrites: true },
      );
      node.disk.failNext("write", { code: "STORAGE_FULL" });
      log.append(batchOf({ values: ["b"] }), { leaderEpoch: 0 });
      await expect(log.whenFlushed(1)).rejects.toMatchObject({ code: "STORAGE_FULL" });
      expect([highest, log.logEndOffset]).toEqual([1, 1]);
    });
  });
});

it("a full disk refuses nothing that is written already", async () => {
  const { simulation, node, runtime } = createSimRuntime();
  await simulation.run(async () => {
    const manager = await openManager({ runtime, config: { syncsAtOnceMax: 1 } });
    const logs = await Promise.all([0, 1, 2].map((number) => createLog(manager, {}, number)));
    const [log = expect.fail()] = logs;
    const append = (target = log) => target.append(batchOf({ values: ["a"] }), { leaderEpoch: 0 });
    for (const target of logs) {
      await appendFlushed(target, { values: ["the epoch's first"] });
    }
    let refused: Promise<boolean> | undefined;
    node.disk.onOperation(({ path, kind }) => {
      if (path.includes("commit-journal-0") && kind === "write" && refused === undefined) {
        // More logs wait than may sync at once. The journal finds no room, and then the log's file finds none.
        node.disk.failNext("write", { code: "STORAGE_FULL", path });
        append();
        refused = log.whenFlushed(2);
        refused.catch(() => undefined);
        node.disk.failNext("write", {
          code: "STORAGE_FULL",
          path: `${log.directory}/00000000000000000000.log`,
        });
      }
    });
    for (const target of logs) {
      append(target);
    }
    await expect(log.whenFlushed(1)).resolves.toBe(true);
    await expect(refused).rejects.toMatchObject({ code: "STORAGE_FULL" });
    expect(log.flushedOffset).toBe(2);
  });
});
