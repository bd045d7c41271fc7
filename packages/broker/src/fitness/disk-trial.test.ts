import { StallMonitor } from "@millrace/runtime";
import { createSimRuntime } from "@millrace/simulation";
import { expect, it } from "vitest";
import { DiskTrial } from "./disk-trial.js";
import { DiskWatch } from "./disk-watch.js";
import { UnreadableFiles } from "./unreadable-files.js";

function withTrial(play) {
  const { node, runtime, simulation } = createSimRuntime();
  const watch = new DiskWatch(runtime.clock);
  const fileSystem = watch.watch(runtime.fileSystem);
  const stalls = new StallMonitor(runtime);
  const damaged = new Set();
  const onDamaged = async ({ path }) => void damaged.add(path);
  const unreadable = new UnreadableFiles({ clock: runtime.clock, fileSystem, stalls, onDamaged });
  const trial = new DiskTrial({
    fileSystem,
    watch,
    logs: { path: "/data", isDiskFull: false },
    unreadable,
  });
  watch.reportTo(trial);
  /** Writes and reads a partition's file, whatever becomes of that. */
  const use = async (partition) => {
    await fileSystem.createDirectory(`/data/${partition}`);
    const file = await fileSystem.open(`/data/${partition}/0.log`, "createNew");
    await file.write([new Uint8Array(10)], 0).catch(() => undefined);
    await file.read(new Uint8Array(10), 0).catch(() => undefined);
  };
  const settledVerdict = async () => {
    for (let beat = 0; beat < 25; beat++) {
      trial.check();
      await simulation.sleep(400);
    }
    return trial.findings;
  };
  return simulation.run(() =>
    play({ damaged, fileSystem, watch, disk: node.disk, settledVerdict, stalls, use }),
  );
}

it.each(["read", "write"])("finds a disk whose %ss fail, until they work again", (kind) =>
  withTrial(async ({ damaged, disk, settledVerdict, use }) => {
    disk.impair({ kind, code: "IO_ERROR" });
    await use("orders-0");
    expect(await settledVerdict()).toEqual({ isFull: false, error: "IO_ERROR", isInDoubt: true });
    expect([...damaged]).toEqual([]);
    disk.impair(undefined);
    expect(await settledVerdict()).toEqual({ isFull: false });
    expect(disk.paths()).toEqual(["/data/orders-0/0.log"]);
  }),
);

it("names one unreadable partition, and blames the disk only for two", () =>
  withTrial(async ({ damaged, disk, settledVerdict, stalls, use }) => {
    disk.impair({ kind: "read", code: "IO_ERROR", inPath: "orders" });
    await use("orders-0");
    expect(await settledVerdict()).toEqual({ isFull: false });
    expect(stalls.list()).toMatchObject([{ subjects: ["/data/orders-0/0.log"] }]);
    expect([...damaged]).toEqual(["/data/orders-0/0.log"]);
    await use("orders-1");
    expect(await settledVerdict()).toEqual({ isFull: false, error: "IO_ERROR" });
  }));

it("counts a full disk as failing only when the metadata has no room", () =>
  withTrial(async ({ disk, settledVerdict, use }) => {
    disk.impair({ kind: "write", code: "STORAGE_FULL" });
    await use("orders-0");
    expect(await settledVerdict()).toEqual({ isFull: true, isInDoubt: true });
    await use("__cluster_metadata-0");
    expect((await settledVerdict()).error).toBe("STORAGE_FULL");
  }));

it("notices a full disk that only shortens a write", () =>
  withTrial(async ({ disk, settledVerdict, use }) => {
    disk.setCapacity(5);
    await use("__cluster_metadata-0");
    expect((await settledVerdict()).error).toBe("STORAGE_FULL");
  }));

it("blames the disk for slow removals only if that of a small file is slow too", () =>
  withTrial(async ({ disk, fileSystem, settledVerdict, use, watch }) => {
    await use("orders-0");
    await use("orders-1");
    const pendingAfterRemoval = async (path) => {
      void fileSystem.removeFile(path);
      await settledVerdict();
      watch.read();
      await settledVerdict();
      return watch.read().pendingMs;
    };
    disk.stallNext(60_000);
    expect(await pendingAfterRemoval("/data/orders-0/0.log")).toBe(0);
    disk.impair({ kind: "removeFile", delayMs: 60_000 });
    expect(await pendingAfterRemoval("/data/orders-1/0.log")).toBeGreaterThan(9_000);
  }));
