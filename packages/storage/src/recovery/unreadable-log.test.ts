import { createSimRuntime } from "@millrace/simulation";
import { expect, it } from "vitest";
import { repairLog } from "../inspect/repair-log.js";
import { appendFlushed, batchOf, createLog, openManager, valuesOf } from "../testdata/harness.js";
import { segmentPath } from "../testdata/log-scene.js";

const COUNT = 20;
const ACTIVE = segmentPath(COUNT / 2);
const batch = (sequence: number) => ({
  values: ["x".repeat(1_500)],
  producerId: 7,
  producerEpoch: 0,
  baseSequence: sequence,
});

/** Two segments of four blocks each. After a kill, the second one is also in the commit journal. */
function withStopped(stop: "close" | "kill", test) {
  const { simulation, node, runtime } = createSimRuntime();
  const start = async () => {
    node.crash({ powerLoss: false });
    const manager = await openManager({ runtime: node.runtime() });
    return { manager, log: manager.getLog("events", 0) };
  };
  return simulation.run(async () => {
    const manager = await openManager({ runtime, config: { syncsAtOnceMax: 1 } });
    const [log, other] = [await createLog(manager), await createLog(manager, {}, 1)];
    for (let sequence = 0; sequence < COUNT; sequence++) {
      if (sequence === COUNT / 2) {
        await log.rollSegment();
      }
      await Promise.all([log, other].map((each) => appendFlushed(each, batch(sequence))));
    }
    if (stop === "close") {
      await manager.close();
    }
    await test({ disk: node.disk, node, start });
  });
}

it("starts with any other file unreadable, but for the directory's identity", async () => {
  let paths: string[] = [];
  await withStopped("close", ({ disk }) => {
    paths = disk.paths().filter((path) => !/\.log$|meta\.properties|events-1/.test(path));
  });
  expect(paths.join()).toMatch(/leader-epoch-checkpoint.*partition\.metadata/);
  for (const path of paths) {
    await withStopped("close", async ({ disk, start }) => {
      disk.makeUnreadable(path, 0);
      const { log } = await start();
      expect([path, log.state, (await valuesOf(log)).size]).toEqual([path, "online", COUNT]);
    });
  }
});

it.each([0, 5_000, 15_000])(
  "quarantines a log that is unreadable at byte %i, and has all of it when the error has passed",
  (position) =>
    withStopped("kill", async ({ disk, start }) => {
      disk.makeUnreadable(ACTIVE, position);
      for (let starts = 0; starts < 2; starts++) {
        const { log, manager } = await start();
        expect(log.damage).toMatch(new RegExp(`^${ACTIVE}: .*cannot read.*log repair`));
        expect(manager.getLog("events", 1).state).toBe("online");
        await manager.close();
      }
      disk.makeUnreadable(ACTIVE, undefined);
      const { log } = await start();
      expect([log.state, (await valuesOf(log)).size]).toEqual(["online", COUNT]);
      log.append(batchOf(batch(COUNT - 1)), { leaderEpoch: 0 });
      expect(log.logEndOffset).toBe(COUNT);
      expect(await appendFlushed(log, batch(COUNT))).toBe(COUNT);
    }),
);

it("serves the records around an unreadable block, which a repair gives up", () =>
  withStopped("kill", async ({ disk, node, start }) => {
    disk.makeUnreadable(ACTIVE, 5_000);
    const { log, manager } = await start();
    const readAt = async (offset) =>
      await log.read({ offset, maxBytes: 1, endOffset: COUNT, minOneBatch: true });
    await expect(readAt(13)).rejects.toMatchObject({ code: "PARTITION_QUARANTINED" });
    expect(await readAt(16)).toMatchObject({ nextOffset: 17 });
    await manager.close();
    const target = { path: "/data", topic: "events", partition: 0, apply: true };
    expect(await repairLog({ ...target, runtime: node.runtime() })).toMatchObject({
      lostOffsets: 4,
    });
    const repaired = (await start()).log;
    expect([repaired.state, (await valuesOf(repaired)).size]).toEqual(["online", COUNT - 4]);
  }));

it("quarantines a log whose last batch is unreadable after a clean stop, before it can lead", () =>
  withStopped("close", async ({ disk, start }) => {
    disk.makeUnreadable(ACTIVE, 15_000);
    const { log, manager } = await start();
    await manager.verifyLastBatches();
    expect(log.state).toBe("quarantined");
    await manager.close();
    disk.makeUnreadable(ACTIVE, undefined);
    expect((await start()).log.state).toBe("online");
  }));

it("keeps a single broker's unreadable journal, and names it", () =>
  withStopped("kill", async ({ disk, start }) => {
    const journal = disk
      .paths()
      .find((path) => /journal/.test(path) && disk.peek(path).length > 9_000);
    disk.makeUnreadable(journal, 5_000);
    await expect(start()).rejects.toThrow(journal);
    disk.makeUnreadable(journal, undefined);
    expect((await valuesOf((await start()).log)).size).toBe(COUNT);
  }));
