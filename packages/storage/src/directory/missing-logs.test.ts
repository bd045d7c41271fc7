import { createSimRuntime, type SimNode } from "@millrace/simulation";
import { describe, expect, it } from "vitest";
import { type Finding, type Log, repairLog, verifyDirectory } from "../index.js";
import { appendFlushed, batchOf, createLog, openManager, valuesOf } from "../testdata/harness.js";

const COUNT = 12;
const RECOVERY_POINTS = "/data/recovery-point-offset-checkpoint";

async function fill(log: Log): Promise<void> {
  for (let index = 0; index < COUNT; index++) {
    await appendFlushed(log, { values: [`value-${index}`] });
  }
}

/** A broker stopped cleanly, and then the directory of its only partition went. */
async function withoutDirectory(node: SimNode): Promise<void> {
  const manager = await openManager({ runtime: node.runtime() });
  await fill(await createLog(manager));
  await manager.close();
  await node.runtime().fileSystem.removeDirectory("/data/events-0");
}

async function findings(node: SimNode): Promise<Finding[]> {
  const found: Finding[] = [];
  for await (const item of verifyDirectory(node.runtime(), { path: "/data" })) {
    if (item.kind === "finding") {
      found.push(item.finding);
    }
  }
  return found;
}

const read = async (log: Log, offset: number) =>
  await log.read({ offset, maxBytes: 1_000, endOffset: log.flushedOffset, minOneBatch: true });

const append = (log: Log) => log.append(batchOf({ values: ["new"] }), { leaderEpoch: 0 });

describe("a partition whose directory is gone", () => {
  it("comes back quarantined, with the end it had, and every read of it is refused", async () => {
    const { simulation, node } = createSimRuntime();
    await simulation.run(async () => {
      await withoutDirectory(node);
      for (let start = 0; start < 3; start++) {
        const manager = await openManager({ runtime: node.runtime() });
        const log = await createLog(manager);
        expect([log.state, log.logStartOffset, log.logEndOffset]).toEqual([
          "quarantined",
          0,
          COUNT,
        ]);
        expect(log.damage).toMatch(/\/data\/events-0.* missing/);
        expect(append(log)).toMatchObject({ ok: false, error: "PARTITION_QUARANTINED" });
        for (const offset of [0, COUNT - 1]) {
          await expect(read(log, offset)).rejects.toMatchObject({ code: "PARTITION_QUARANTINED" });
        }
        await manager.close();
      }
    });
  });

  it("is found by a look at the directory, before a start and after it", async () => {
    const { simulation, node } = createSimRuntime();
    await simulation.run(async () => {
      await withoutDirectory(node);
      for (let start = 0; start < 2; start++) {
        const found = await findings(node);
        expect(found.map(({ severity, path }) => [severity, path])).toContainEqual([
          "damage",
          start === 0 ? "/data/events-0" : expect.stringContaining("/data/events-0"),
        ]);
        await (await openManager({ runtime: node.runtime() })).close();
      }
    });
  });

  it.each([{ isStarted: false }, { isStarted: true }])(
    "goes on behind its last offset after a repair (started before: $isStarted)",
    async ({ isStarted }) => {
      const { simulation, node } = createSimRuntime();
      await simulation.run(async () => {
        await withoutDirectory(node);
        if (isStarted) {
          await (await openManager({ runtime: node.runtime() })).close();
        }
        const options = { path: "/data", topic: "events", partition: 0 };
        const plan = await repairLog({ ...options, runtime: node.runtime(), apply: false });
        expect(plan).toMatchObject({ lostOffsets: COUNT, applied: false });
        expect(node.disk.paths().some((path) => path.startsWith("/data/events-0"))).toBe(isStarted);
        const report = await repairLog({ ...options, runtime: node.runtime(), apply: true });
        expect(report.ranges).toMatchObject([{ firstOffset: 0, lastOffset: COUNT - 1 }]);

        const manager = await openManager({ runtime: node.runtime() });
        const log = await createLog(manager);
        expect(log.state).toBe("online");
        expect(await appendFlushed(log, { values: ["behind"] })).toBe(COUNT);
        expect([...(await valuesOf(log))]).toEqual([[COUNT, "behind"]]);
        await manager.close();
        expect(await findings(node)).toEqual([]);
      });
    },
  );

  it.each([
    { isWhole: true, state: "online" },
    { isWhole: false, state: "quarantined" },
  ])(
    "is $state when a backup is copied over what a start made (whole: $isWhole)",
    async (scene) => {
      const { simulation, node } = createSimRuntime();
      await simulation.run(async () => {
        const manager = await openManager({ runtime: node.runtime() });
        await fill(await createLog(manager, { "segment.bytes": "300" }));
        await manager.close();
        const backup = node.disk
          .paths()
          .filter((path) => path.startsWith("/data/events-0/"))
          .map((path) => [path, node.disk.peek(path)] as const);
        await node.runtime().fileSystem.removeDirectory("/data/events-0");
        const missed = await openManager({ runtime: node.runtime() });
        expect((await createLog(missed)).state).toBe("quarantined");
        await missed.close();
        const logs = backup.filter(([path]) => path.endsWith(".log"));
        for (const [path, content] of backup) {
          if (scene.isWhole || path !== logs.at(-2)?.[0]) {
            node.disk.plant(path, content);
          }
        }
        for (let start = 0; start < 2; start++) {
          const again = await openManager({ runtime: node.runtime() });
          const log = await createLog(again);
          expect([log.state, log.logEndOffset]).toEqual([scene.state, COUNT]);
          expect((await read(log, 0)).sizeBytes).toBeGreaterThan(0);
          await again.close();
        }
      });
    },
  );

  it("is missed though only the files in it went", async () => {
    const { simulation, node } = createSimRuntime();
    await simulation.run(async () => {
      await withoutDirectory(node);
      await node.runtime().fileSystem.createDirectory("/data/events-0");
      expect(await findings(node)).toMatchObject([{ severity: "damage" }]);
      const log = await createLog(await openManager({ runtime: node.runtime() }));
      expect([log.state, log.logEndOffset]).toEqual(["quarantined", COUNT]);
    });
  });

  it("is missed beside the directory of a deleted predecessor", async () => {
    const { simulation, node } = createSimRuntime();
    await simulation.run(async () => {
      await withoutDirectory(node);
      await node.runtime().fileSystem.createDirectory("/data/events-0");
      await node.runtime().fileSystem.createDirectory(`/data/events-0.${"1".repeat(32)}-delete`);
      const log = await createLog(await openManager({ runtime: node.runtime() }));
      expect([log.state, log.logEndOffset]).toEqual(["quarantined", COUNT]);
    });
  });

  it("is refilled by its leader: it forgets what it was, and goes on where it is told to", async () => {
    const { simulation, node } = createSimRuntime();
    await simulation.run(async () => {
      await withoutDirectory(node);
      const manager = await openManager({ runtime: node.runtime() });
      const log = await createLog(manager);
      await log.truncateFullyAndStartAt(COUNT - 2);
      expect([log.state, log.logStartOffset, log.logEndOffset]).toEqual([
        "online",
        COUNT - 2,
        COUNT - 2,
      ]);
      expect(await appendFlushed(log, { values: ["of the leader"] })).toBe(COUNT - 2);
      await manager.close();
      expect(await findings(node)).toEqual([]);
    });
  });

  it("does not begin at 0 again when the checkpoint is lost after the first start", async () => {
    const { simulation, node } = createSimRuntime();
    await simulation.run(async () => {
      await withoutDirectory(node);
      await (await openManager({ runtime: node.runtime() })).close();
      node.disk.loseFile(RECOVERY_POINTS);
      node.disk.loseFile("/data/log-start-offset-checkpoint");
      const log = await createLog(await openManager({ runtime: node.runtime() }));
      expect([log.state, log.logEndOffset]).toEqual(["quarantined", COUNT]);
    });
  });
});

describe("the first segments of a log, when they are gone", () => {
  it("leave a range that is refused, not passed over", async () => {
    const { simulation, node } = createSimRuntime();
    await simulation.run(async () => {
      const manager = await openManager({ runtime: node.runtime() });
      await fill(await createLog(manager, { "segment.bytes": "300" }));
      await manager.close();
      const [first = "", second = ""] = node.disk.paths().filter((path) => path.endsWith(".log"));
      node.disk.loseFile(first);
      const next = Number(/(\d+)\.log$/.exec(second)?.[1]);
      for (let start = 0; start < 2; start++) {
        const again = await openManager({ runtime: node.runtime() });
        const log = again.getLog("events", 0) as Log;
        expect([log.state, log.logStartOffset]).toEqual(["quarantined", 0]);
        await expect(read(log, 0)).rejects.toMatchObject({ code: "PARTITION_QUARANTINED" });
        expect((await read(log, next)).nextOffset).toBeGreaterThan(next);
        await again.close();
      }
    });
  });
});

describe("a crash while a log is created or removed", () => {
  const OTHER_ID = "11111111-2222-4333-8444-555555555555";

  /** Removes a log, makes another and one of the old name; the process ends at change number `at`. False: it came to its end. */
  async function crashedAt(node: SimNode, at: number): Promise<boolean> {
    const manager = await openManager({ runtime: node.runtime() });
    const log = await createLog(manager);
    await appendFlushed(log, { values: ["old"] });
    await node.runtime().clock.sleep(10_000);
    let changes = 0;
    let stop = (): void => undefined;
    const crashed = new Promise<boolean>((resolve) => {
      stop = node.disk.onOperation(() => {
        changes++;
        if (changes === at) {
          node.crash({ powerLoss: at % 2 === 0 });
          resolve(true);
        }
      });
    });
    const work = async (): Promise<boolean> => {
      await manager.deleteLog(log);
      await createLog(manager, {}, 1);
      const id = { topic: "events", topicId: OTHER_ID, partition: 0 };
      await appendFlushed(await manager.createLog(id, log.config), { values: ["new"] });
      await manager.close();
      return false;
    };
    const outcome = await Promise.race([crashed, work()]);
    stop();
    return outcome;
  }

  it("is no loss, at whatever operation (nats-server#6888)", async () => {
    let hasCrashed = true;
    for (let at = 1; hasCrashed; at++) {
      const { simulation, node } = createSimRuntime();
      await simulation.run(async () => {
        hasCrashed = await crashedAt(node, at);
        const found = await findings(node);
        expect(found.filter(({ severity }) => severity === "damage")).toEqual([]);
        const manager = await openManager({ runtime: node.runtime() });
        expect(manager.logs().filter(({ state }) => state !== "online")).toEqual([]);
        await manager.close();
      });
      expect(at).toBeLessThan(1_000);
    }
  });
});
