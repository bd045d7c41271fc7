import type { FileHandle } from "@millrace/runtime";
import { Simulation } from "@millrace/simulation";
import { describe, expect, it } from "vitest";
import type { Log } from "../log/log.js";
import type { LogManager } from "../log-manager.js";
import { appendFlushed, createLog, openManager, wrapFiles } from "../testdata/harness.js";

interface Disk {
  /** What a write costs that the event loop waits for. */
  blocksMs: number;
  /** What a sync costs, whoever waits for it. */
  syncMs: number;
  /** Each write of records or of the commit journal: whether the event loop waited for it. */
  readonly waited: boolean[];
  /** Each sync of records, likewise. */
  readonly waitedForSync: boolean[];
}

async function withDisk(
  work: (manager: LogManager, disk: Disk, sleep: (ms: number) => Promise<void>) => Promise<void>,
  { syncsAtOnceMax = 1 } = {},
): Promise<void> {
  const simulation = new Simulation({ seed: 1 });
  await simulation.run(async () => {
    const runtime = simulation.node("broker").runtime();
    const { clock } = runtime;
    const disk: Disk = { blocksMs: 0, syncMs: 5, waited: [], waitedForSync: [] };
    let blockedMs = 0;
    const change = (file: FileHandle): Partial<FileHandle> =>
      /\.log$|journal/.test(file.path)
        ? {
            writeSync: (chunks, position) => {
              disk.waited.push(true);
              blockedMs += disk.blocksMs;
              return file.writeSync(chunks, position);
            },
            write: (chunks, position) => {
              disk.waited.push(false);
              return file.write(chunks, position);
            },
            sync: async (options) => {
              disk.waitedForSync.push(options?.mayBlock === true);
              blockedMs += disk.syncMs;
              await file.sync();
            },
          }
        : {};
    const manager = await openManager({
      config: { syncsAtOnceMax },
      runtime: {
        ...runtime,
        clock: {
          nowMs: () => clock.nowMs(),
          monotonicMs: () => clock.monotonicMs() + blockedMs,
          setTimer: (delayMs, callback, options) => clock.setTimer(delayMs, callback, options),
          sleep: (delayMs, signal) => clock.sleep(delayMs, signal),
          defer: (callback) => clock.defer(callback),
        },
        fileSystem: wrapFiles(runtime.fileSystem, change),
      },
    });
    await work(manager, disk, (ms) => simulation.sleep(ms));
    await manager.close();
  });
}

it("leaves small writes to the pool for a hundred times as long as one held up the event loop", () =>
  withDisk(async (manager, disk, sleep) => {
    const log = await createLog(manager);
    const append = async (): Promise<readonly boolean[]> => {
      disk.waited.length = 0;
      await appendFlushed(log, { values: ["x"] });
      return [...disk.waited];
    };
    expect(await append()).toEqual([true]);
    disk.blocksMs = 5;
    for (let count = 0; count < 4; count++) {
      expect(await append()).toEqual([true]);
    }
    expect(await append()).toEqual([false]);
    await sleep(400);
    expect(await append()).toEqual([false]);
    await sleep(100);
    disk.blocksMs = 200;
    expect(await append()).toEqual([true]);
    await sleep(4_900);
    expect(await append()).toEqual([false]);
    disk.blocksMs = 0;
    await sleep(100);
    expect(await append()).toEqual([true]);
    expect(await append()).toEqual([true]);
  }));

it("forgives a short pause now and then", () =>
  withDisk(async (manager, disk, sleep) => {
    const log = await createLog(manager);
    disk.blocksMs = 8;
    for (let count = 0; count < 20; count++) {
      await appendFlushed(log, { values: ["x"] });
      await sleep(300);
    }
    expect(disk.waited).toEqual(Array.from({ length: 20 }, () => true));
  }));

it("leaves them to the pool for all logs and their journal at once", () =>
  withDisk(async (manager, disk) => {
    const logs = await Promise.all([0, 1, 2].map((partition) => createLog(manager, {}, partition)));
    const appendToAll = (): Promise<unknown> =>
      Promise.all(logs.map((log) => appendFlushed(log, { values: ["x"] })));
    await appendToAll();
    disk.blocksMs = 200;
    await appendFlushed(logs[0] as (typeof logs)[number], { values: ["x"] });
    disk.waited.length = 0;
    await appendToAll();
    // One for each log, and the journal's.
    expect(disk.waited.length).toBeGreaterThan(3);
    expect(disk.waited).not.toContain(true);
  }));

describe("a sync of few bytes", () => {
  const appended = async (log: Log, disk: Disk, value = "x"): Promise<readonly boolean[]> => {
    disk.waitedForSync.length = 0;
    await appendFlushed(log, { values: [value] });
    return [...disk.waitedForSync];
  };

  it("happens in the event loop when the last one was quick", () =>
    withDisk(async (manager, disk) => {
      const log = await createLog(manager);
      expect(await appended(log, disk)).toEqual([false]);
      disk.syncMs = 0;
      expect(await appended(log, disk)).toEqual([false]);
      expect(await appended(log, disk)).toEqual([true]);
      expect(await appended(log, disk, "x".repeat(140_000))).toEqual([false]);
      expect(await appended(log, disk)).toEqual([true]);
    }));

  it("goes to the pool for a hundred times as long as one held up the event loop", () =>
    withDisk(async (manager, disk, sleep) => {
      const log = await createLog(manager);
      disk.syncMs = 0;
      await appended(log, disk);
      await appended(log, disk);
      disk.syncMs = 3;
      expect(await appended(log, disk)).toEqual([true]);
      disk.syncMs = 0;
      expect(await appended(log, disk)).toEqual([false]);
      expect(await appended(log, disk)).toEqual([false]);
      await sleep(400);
      expect(await appended(log, disk)).toEqual([true]);
    }));

  it.each([2, 12])("happens there too for one sender that goes round %i logs", (length) =>
    withDisk(async (manager, disk) => {
      const logs = await Promise.all(Array.from({ length }, (_, at) => createLog(manager, {}, at)));
      disk.syncMs = 0;
      const waited = [];
      for (let count = 0; count < 96; count++) {
        waited.push(...(await appended(logs[count % length], disk)));
      }
      // One sync in 32 leaves the event loop free, so that a second sender is noticed.
      expect(waited.slice(-64).filter(Boolean)).toHaveLength(62);
    }),
  );

  it("never holds up the event loop while replicas wait for the records, or other logs do", () =>
    withDisk(
      async (manager, disk) => {
        const logs = await Promise.all(
          [0, 1].map((partition) => createLog(manager, {}, partition)),
        );
        const [log] = logs as [Log, Log];
        disk.syncMs = 0;
        await appended(log, disk);
        await appended(log, disk);
        const unsubscribe = log.subscribe(() => undefined, { hearsWrites: true });
        expect(await appended(log, disk)).toEqual([false]);
        unsubscribe();
        expect(await appended(log, disk)).toEqual([true]);
        disk.waitedForSync.length = 0;
        await Promise.all(logs.map((each) => appendFlushed(each, { values: ["x"] })));
        expect(disk.waitedForSync).toEqual([false, false]);
        // Others may come again.
        expect(await appended(logs[0] as Log, disk)).toEqual([false]);
        expect(await appended(logs[0] as Log, disk)).toEqual([true]);
      },
      { syncsAtOnceMax: 3 },
    ));
});
