import type { ServerRuntime } from "@millrace/runtime";
import { createSimRuntime } from "@millrace/simulation";
import { describe, expect, it } from "vitest";
import { parseLogConfig } from "../log-config.js";
import {
  appendFlushed,
  batchOf,
  createLog,
  openManager,
  valuesOf,
  wrapFiles,
} from "../testdata/harness.js";

/** Syncs of segment files wait while the gate is shut. */
class Gate {
  #opened: Promise<void> = Promise.resolve();
  #open: () => void = () => undefined;
  /** Syncs that wait, or waited. */
  held = 0;

  shut(): void {
    this.#opened = new Promise((resolve) => {
      this.#open = resolve;
    });
  }

  open(): void {
    this.#open();
  }

  around(runtime: ServerRuntime): ServerRuntime {
    const fileSystem = wrapFiles(runtime.fileSystem, (file) =>
      file.path.endsWith(".log")
        ? {
            sync: async () => {
              this.held++;
              await this.#opened;
              await file.sync();
            },
          }
        : {},
    );
    return { ...runtime, fileSystem };
  }
}

describe("a log that acknowledges without a sync", () => {
  it("is synced at every checkpoint: after five seconds, or 64 MiB", async () => {
    const { simulation, node, runtime } = createSimRuntime();
    await simulation.run(async () => {
      const manager = await openManager({ runtime, config: { checkpointBytes: 10_000 } });
      const log = await createLog(manager, { flush: "os" });
      await appendFlushed(log, { values: ["a"] });
      await simulation.sleep(4_000);
      expect(log.recoveryPoint).toBe(0);
      await simulation.sleep(2_000);
      expect(log.recoveryPoint).toBe(1);
      const stored = new TextDecoder().decode(
        node.disk.peek("/data/recovery-point-offset-checkpoint"),
      );
      expect(stored).toMatch(/^events 0 1\b/m);
      await appendFlushed(log, { values: ["x".repeat(20_000)] });
      await simulation.sleep(500);
      expect(log.recoveryPoint).toBe(2);
      await manager.close();
    });
  });

  it("has a lower bound of bytes, towards which synced logs do not count", async () => {
    const { simulation, runtime } = createSimRuntime();
    await simulation.run(async () => {
      const manager = await openManager({ runtime, config: { checkpointUnsyncedBytes: 10_000 } });
      const log = await createLog(manager, { flush: "os" });
      const id = { topic: "orders", topicId: "0194f3a2-5c1e-7b3a-9d42-0123456789ab", partition: 0 };
      const synced = await manager.createLog(id, parseLogConfig());
      await appendFlushed(log, { values: ["x".repeat(6_000)] });
      await appendFlushed(synced, { values: ["x".repeat(20_000)] });
      await simulation.sleep(500);
      expect(log.recoveryPoint).toBe(0);
      await appendFlushed(log, { values: ["x".repeat(6_000)] });
      await simulation.sleep(500);
      expect(log.recoveryPoint).toBe(2);
      await manager.close();
    });
  });

  it("does not let an acknowledgement wait for that sync, a roll in the middle of it included", async () => {
    const { simulation, runtime } = createSimRuntime();
    await simulation.run(async () => {
      const gate = new Gate();
      const manager = await openManager({ runtime: gate.around(runtime) });
      const log = await createLog(manager, { flush: "os" });
      await appendFlushed(log, { values: ["a"] });
      gate.shut();
      await simulation.sleep(6_000);
      expect(gate.held).toBe(1);
      for (const value of ["b", "c", "d"]) {
        await appendFlushed(log, { values: [value] });
      }
      expect([log.recoveryPoint, log.flushedOffset]).toEqual([0, 4]);
      gate.open();
      await simulation.sleep(6_000);
      expect(log.recoveryPoint).toBe(4);
      await manager.close();
    });
  });

  it("does not count what was truncated while it was synced", async () => {
    const { simulation, runtime } = createSimRuntime();
    await simulation.run(async () => {
      const gate = new Gate();
      const manager = await openManager({ runtime: gate.around(runtime) });
      const log = await createLog(manager, { flush: "os", "flush.ms": "1" });
      gate.shut();
      for (const value of ["a", "b", "c"]) {
        await appendFlushed(log, { values: [value] });
      }
      await simulation.sleep(10);
      const truncated = log.truncateTo(1);
      await simulation.sleep(10);
      gate.open();
      await truncated;
      await simulation.sleep(10);
      expect([log.recoveryPoint, log.logEndOffset]).toEqual([1, 1]);
      await manager.close();
    });
  });

  it("counts nothing while a log begins again, whenever it comes", async () => {
    const { simulation, runtime } = createSimRuntime();
    await simulation.run(async () => {
      const manager = await openManager({ runtime });
      const log = await createLog(manager);
      await appendFlushed(log, { values: ["a", "b", "c", "d"] });
      // Within a batch, where no recovery point may be.
      await log.deleteRecordsBefore(3);
      let isDone = false;
      const points = new Set<number>();
      const restarted = log.truncateFullyAndStartAt(1).finally(() => {
        isDone = true;
      });
      while (!isDone) {
        void log.syncInBackground();
        points.add(log.recoveryPoint);
        await simulation.sleep(0.05);
      }
      await restarted;
      points.add(log.recoveryPoint);
      expect([...points]).toEqual([4, 0, 1]);
      expect([log.logStartOffset, log.logEndOffset, log.recoveryPoint]).toEqual([1, 1, 1]);
      await appendFlushed(log, { values: ["e"] });
      await manager.close();
    });
  });

  it.each(["first", "second"])(
    "seals no segment if a roll's sync overlaps that one, and only the %s reports the fault",
    async (failing) => {
      const { simulation, node, runtime } = createSimRuntime();
      await simulation.run(async () => {
        const ends = [];
        const held = () => new Promise((resolve, reject) => ends.push({ resolve, reject }));
        let isHeld = false;
        const fileSystem = wrapFiles(runtime.fileSystem, (file) =>
          file.path.endsWith("0.log") ? { sync: () => (isHeld ? held() : file.sync()) } : {},
        );
        const manager = await openManager({ runtime: { ...runtime, fileSystem } });
        const log = await createLog(manager, { flush: "os", "segment.bytes": "16384" });
        await appendFlushed(log, { values: ["a".repeat(10_000)] });
        isHeld = true;
        await simulation.sleep(6_000);
        const rolling = appendFlushed(log, { values: ["b".repeat(10_000)] }).catch(
          ({ code }) => code,
        );
        await simulation.sleep(100);
        expect(ends).toHaveLength(2);

        const [bad, good] = failing === "first" ? ends : ends.toReversed();
        good.resolve();
        await simulation.sleep(100);
        bad.reject(new Error("I/O error"));
        expect(await rolling).toBe("KAFKA_STORAGE_ERROR");
        expect(log.recoveryPoint).toBe(0);
        expect(node.disk.paths().filter((path) => path.endsWith(".log"))).toHaveLength(1);
      });
    },
  );

  it("keeps journaled records through a power cut, if a failed sync overlaps a roll", async () => {
    const { simulation, node, runtime } = createSimRuntime();
    await simulation.run(async () => {
      const path = "/data/events-0/00000000000000000000.log";
      let delayMs = 0;
      const fileSystem = wrapFiles(runtime.fileSystem, (file) => {
        const sync = () => {
          const delay = simulation.sleep(delayMs);
          delayMs = 0;
          return file.sync().finally(() => delay);
        };
        return file.path === path ? { sync } : {};
      });
      const manager = await openManager({ runtime: { ...runtime, fileSystem } });
      const log = await createLog(manager, { "segment.bytes": "16384" });
      // A round with many logs goes through the journal.
      const logs = [log];
      while (logs.length < 12) {
        logs.push(await createLog(manager, {}, logs.length));
      }
      for (let round = 0; round < 5; round++) {
        await Promise.all(logs.map((each) => appendFlushed(each, { values: ["a".repeat(2_000)] })));
      }

      node.disk.failNext("sync", { path });
      delayMs = 2_000;
      log.syncInBackground().catch(() => {});
      await simulation.sleep(100);
      await expect(appendFlushed(log, { values: ["b".repeat(10_000)] })).rejects.toMatchObject({
        code: "KAFKA_STORAGE_ERROR",
      });
      await simulation.sleep(3_000);
      node.crash({ powerLoss: true });

      const reopened = (await openManager({ runtime: node.runtime() })).getLog("events", 0);
      expect([...(await valuesOf(reopened)).keys()]).toEqual([0, 1, 2, 3, 4]);
    });
  });

  it("stops the broker when that sync fails", async () => {
    const { simulation, node, runtime } = createSimRuntime();
    await simulation.run(async () => {
      const manager = await openManager({ runtime });
      const log = await createLog(manager, { flush: "os" });
      await appendFlushed(log, { values: ["a"] });
      node.disk.failNext("sync", { path: "/data/events-0/00000000000000000000.log" });
      await simulation.sleep(6_000);
      await expect(manager.failed).resolves.toMatchObject({ path: "/data/events-0" });
      expect(log.append(batchOf({ values: ["b"] }), { leaderEpoch: 0 })).toMatchObject({
        error: "KAFKA_STORAGE_ERROR",
      });
    });
  });
});
