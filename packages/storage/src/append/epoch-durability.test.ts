import { createSimRuntime, type SimNode } from "@millrace/simulation";
import { describe, expect, it } from "vitest";
import { repairLog } from "../inspect/repair-log.js";
import type { Log } from "../log/log.js";
import { LeaderEpochs } from "../segment/leader-epochs.js";
import { EpochCheckpoint, loadEpochs } from "../state/epoch-checkpoint.js";
import { batchOf, createLog, openManager } from "../testdata/harness.js";

/** A record of 500 bytes to each. */
const appendToAll = (logs: readonly Log[], leaderEpoch: number): Promise<unknown> =>
  Promise.all(
    logs.map((log) => {
      log.append(batchOf({ values: ["x".repeat(500)] }), { leaderEpoch });
      return log.whenFlushed(log.logEndOffset - 1);
    }),
  );

describe("leader epochs", () => {
  it("become durable together where many logs get another leader at once", async () => {
    const { simulation, node } = createSimRuntime();
    await simulation.run(async () => {
      const manager = await openManager({ runtime: node.runtime() });
      const partitions = Array.from({ length: 100 }, (_, partition) => partition);
      const logs = await Promise.all(
        partitions.map((partition) => createLog(manager, {}, partition)),
      );
      await appendToAll(logs, 1);
      let syncs = 0;
      node.disk.onOperation(({ kind }) => {
        syncs += kind.startsWith("sync") ? 1 : 0;
      });
      await appendToAll(logs, 2);
      expect(syncs).toBeLessThan(10);
      node.crash({ powerLoss: true });

      const again = await openManager({ runtime: node.runtime() });
      for (const partition of partitions) {
        const log = again.getLog("events", partition);
        expect(log?.damage).toBeUndefined();
        expect(log?.leaderEpochs).toEqual([
          { epoch: 1, startOffset: 0 },
          { epoch: 2, startOffset: 1 },
        ]);
        expect(log?.logEndOffset).toBe(2);
      }
      await again.close();
    });
  });

  it("stay in the commit journal when it is emptied, and cost new logs no sync of their own", async () => {
    const { simulation, node } = createSimRuntime();
    await simulation.run(async () => {
      const config = { syncsAtOnceMax: 1, journalBytes: 100_000 };
      const partitions = Array.from({ length: 20 }, (_, partition) => partition);
      const first = await openManager({ runtime: node.runtime(), config });
      const made = partitions.map((partition) => createLog(first, {}, partition));
      await appendToAll(await Promise.all(made), 1);
      await first.close();
      const manager = await openManager({ runtime: node.runtime(), config });
      const logs = partitions.map((partition) => manager.getLog("events", partition) as Log);
      let emptied = 0;
      let stored = 0;
      node.disk.onOperation(({ kind, path, bytes }) => {
        emptied += kind === "write" && path.includes("commit-journal") && bytes === 1024 ? 1 : 0;
        stored += kind === "rename" && path.includes("leader-epoch-checkpoint") ? 1 : 0;
      });
      while (emptied < 5) {
        await appendToAll(logs, 7);
      }
      expect(stored).toBe(0);
      // A log that is worth hints for the next start is worth the file.
      await logs[0]?.storeHints();
      expect(stored).toBe(1);
      node.crash({ powerLoss: true });

      const again = await openManager({ runtime: node.runtime() });
      for (const partition of partitions) {
        const log = again.getLog("events", partition);
        expect(log?.damage).toBeUndefined();
        expect(log?.leaderEpochs).toEqual([
          { epoch: 1, startOffset: 0 },
          { epoch: 7, startOffset: 1 },
        ]);
      }
      await again.close();
    });
  });

  it("are not due in the journal once their file has them, or a deleted log's would return", async () => {
    const { simulation, node } = createSimRuntime();
    await simulation.run(async () => {
      const { fileSystem } = node.runtime();
      await fileSystem.createDirectory("/data");
      const known = { epochs: new LeaderEpochs(), isStored: true };
      const epochs = new EpochCheckpoint({ fileSystem, directory: "/data", ...known });
      epochs.assign(5, 0);
      // A round after a rollback leaves the journal, and then offers it the epochs.
      await epochs.store();
      expect(await epochs.storeInJournal(() => Promise.resolve(true))).toBe(true);
      // The log's removal.
      await epochs.store();
      expect(epochs.isFileBehind).toBe(false);
    });
  });

  it("reach the file of a log whose removal has failed, before the journal is deleted", async () => {
    const { simulation, node } = createSimRuntime();
    await simulation.run(async () => {
      const manager = await openManager({ runtime: node.runtime() });
      const logs = await Promise.all(
        Array.from({ length: 20 }, (_, partition) => createLog(manager, {}, partition)),
      );
      await appendToAll(logs, 1);
      await appendToAll(logs, 2);
      node.disk.failNext("create", { code: "TOO_MANY_OPEN_FILES" });
      await expect(manager.deleteLog(logs[19])).rejects.toThrow("too many open files");
      await manager.close();

      const stored = await loadEpochs(node.runtime().fileSystem, logs[19].directory);
      expect(stored?.latestEpoch).toBe(2);
    });
  });

  it("outlast the emptying of the journal and a power cut, in a log whose removal has failed", async () => {
    const { simulation, node } = createSimRuntime();
    await simulation.run(async () => {
      const config = { syncsAtOnceMax: 1, journalBytes: 100_000 };
      const manager = await openManager({ runtime: node.runtime(), config });
      const logs = await Promise.all(
        Array.from({ length: 20 }, (_, partition) => createLog(manager, {}, partition)),
      );
      await appendToAll(logs, 1);
      await appendToAll(logs, 2);
      node.disk.failNext("create", { code: "TOO_MANY_OPEN_FILES" });
      await expect(manager.deleteLog(logs[19])).rejects.toThrow("too many open files");
      // Five times the journal's size.
      for (let round = 0; round < 50; round++) {
        await appendToAll(logs.slice(0, 19), 2);
      }
      node.crash({ powerLoss: true });

      const again = await openManager({ runtime: node.runtime() });
      const { damage, latestEpoch, logEndOffset } = again.getLog("events", 19);
      expect({ damage, latestEpoch, logEndOffset }).toEqual({ latestEpoch: 2, logEndOffset: 2 });
      await again.close();
    });
  });

  it("are durable before their first batch is, also one that comes while another is stored", async () => {
    const { simulation, node } = createSimRuntime();
    await simulation.run(async () => {
      const manager = await openManager({ runtime: node.runtime() });
      const log = await createLog(manager);
      let isSecondAppended = false;
      node.disk.onOperation(({ kind, path }) => {
        if (
          !isSecondAppended &&
          kind === "rename" &&
          path.endsWith("leader-epoch-checkpoint.tmp")
        ) {
          isSecondAppended = true;
          log.append(batchOf({ values: ["of epoch 2"] }), { leaderEpoch: 2 });
        }
      });
      log.append(batchOf({ values: ["of epoch 1"] }), { leaderEpoch: 1 });
      await log.whenFlushed(0);
      await log.whenFlushed(1);
      expect(isSecondAppended).toBe(true);
      node.crash();

      const again = await openManager({ runtime: node.runtime() });
      const recovered = again.getLog("events", 0);
      expect(recovered?.damage).toBeUndefined();
      expect(recovered?.logEndOffset).toBe(2);
      expect(recovered?.latestEpoch).toBe(2);
      await again.close();
    });
  });
  it("go with the batch that a full disk took back, so that older ones are not let in by mistake (redpanda#31140)", async () => {
    const { simulation, node } = createSimRuntime();
    await simulation.run(async () => {
      const manager = await openManager({ runtime: node.runtime() });
      const log = await createLog(manager);
      log.append(batchOf({ values: ["of epoch 1"] }), { leaderEpoch: 1 });
      await log.whenFlushed(0);
      node.disk.failNext("write", { code: "STORAGE_FULL" });
      log.append(batchOf({ values: ["of epoch 3"] }), { leaderEpoch: 3 });
      await expect(log.whenFlushed(1)).rejects.toMatchObject({ code: "STORAGE_FULL" });
      expect(log.latestEpoch).toBe(1);

      log.append(batchOf({ values: ["of epoch 2"] }), { leaderEpoch: 2 });
      await log.whenFlushed(1);
      expect(log.latestEpoch).toBe(2);
      expect(log.logEndOffset).toBe(2);
      await manager.close();
    });
  });
});

describe("a new log whose first epoch is in the commit journal", () => {
  const directory = "/data/events-19";
  const file = `${directory}/leader-epoch-checkpoint`;

  async function withNewLogs(work: (node: SimNode, logs: Log[]) => Promise<void>): Promise<void> {
    const { simulation, node } = createSimRuntime();
    await simulation.run(async () => {
      const manager = await openManager({ runtime: node.runtime() });
      const logs = await Promise.all(
        Array.from({ length: 20 }, (_, partition) => createLog(manager, {}, partition)),
      );
      await work(node, logs);
    });
  }

  /** The kill comes before the batch is in the journal, which would heal it. Epoch 1 becomes 257. */
  async function killAndFlipEpoch(node: SimNode, logs: Log[]): Promise<void> {
    const segment = `${directory}/00000000000000000000.log`;
    await new Promise<void>((resolve) => {
      const stop = node.disk.onOperation(() => {
        if (node.disk.peek(segment).length > 0) {
          stop();
          node.crash();
          resolve();
        }
      });
      void appendToAll(logs, 1);
    });
    node.disk.flipBit(segment, 14 * 8);
  }

  it("does not believe a flipped bit in the epoch of its first batch", async () => {
    await withNewLogs(async (node, logs) => {
      await killAndFlipEpoch(node, logs);
      const log = (await openManager({ runtime: node.runtime() })).getLog("events", 19);
      expect(log?.damage).toContain("the checkpoint says 1");
      expect(log?.latestEpoch).toBe(1);
    });
  });

  it("is judged by a repair as by a start", async () => {
    await withNewLogs(async (node, logs) => {
      await killAndFlipEpoch(node, logs);
      const partition = { path: "/data", topic: "events", partition: 19 };
      const { ranges } = await repairLog({ ...partition, runtime: node.runtime(), apply: false });
      expect(ranges.map(({ problem }) => problem)).toEqual([
        expect.stringContaining("the checkpoint says 1"),
      ]);
    });
  });

  it("starts on a full disk", async () => {
    await withNewLogs(async (node, logs) => {
      await appendToAll(logs, 1);
      node.crash();
      node.disk.setCapacity(node.disk.usedBytes);
      const again = await openManager({ runtime: node.runtime() });
      expect(again.logs().map((log) => [log.damage, log.logEndOffset, log.latestEpoch])).toEqual(
        logs.map(() => [undefined, 1, 1]),
      );
    });
  });

  it("keeps its epochs if a kill and a power cut interrupt two starts", async () => {
    await withNewLogs(async (node, logs) => {
      await appendToAll(logs, 1);
      await logs[19].storeHints();
      await appendToAll(logs, 2);
      node.crash();
      const startUntil = (isDue: () => boolean, how = {}) =>
        new Promise<void>((resolve) => {
          const stop = node.disk.onOperation(() => {
            if (isDue()) {
              stop();
              node.crash(how);
              resolve();
            }
          });
          void openManager({ runtime: node.runtime() });
        });
      const { length } = node.disk.peek(file);
      await startUntil(() => node.disk.peek(file).length > length);
      let sinceRemoval = 0;
      const hasJournal = () => node.disk.paths().some((path) => path.includes("commit-journal"));
      await startUntil(() => !hasJournal() && ++sinceRemoval > 4, {
        powerLoss: true,
        model: "nothing",
      });
      const log = (await openManager({ runtime: node.runtime() })).getLog("events", 19);
      expect([log?.damage, log?.latestEpoch]).toEqual([undefined, 2]);
    });
  });

  it("keeps a later epoch that only its deleted file knew", async () => {
    await withNewLogs(async (node, logs) => {
      await appendToAll(logs, 1);
      // Too large for the journal, so its epoch goes to the file.
      logs[19].append(batchOf({ values: ["x".repeat(500_000)] }), { leaderEpoch: 3 });
      await logs[19].whenFlushed(1);
      node.crash();
      node.disk.loseFile(file);
      const log = (await openManager({ runtime: node.runtime() })).getLog("events", 19);
      expect([log?.damage, log?.logEndOffset, log?.latestEpoch]).toEqual([undefined, 2, 3]);
    });
  });
});
