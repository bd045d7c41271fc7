import { StallMonitor } from "@millrace/runtime/internal";
import { createSimRuntime } from "@millrace/runtime/sim";
import { expect, it } from "vitest";
import { DiskTrial } from "./disk-trial.js";
import { DiskWatch } from "./disk-watch.js";
import { UnreadableFiles } from "./unreadable-files.js";

function withTrial(play) {
  const { node, runtime, simulation } = createSimRuntime();
  const watch = new DiskWatch(runtime.clock);
  const fileSystem = watch.watch(runtime.fileSystem);
  const stalls = new StallMonitor(runtime);
  const unreadable = new UnreadableFiles({ clock: runtime.clock, fileSystem, stalls });
  const trial = new DiskTrial({ fileSystem, dataDirectory: "/data", unreadable });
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
    return trial.verdict;
  };
  return simulation.run(() => play({ disk: node.disk, settledVerdict, stalls, use }));
}

it.each(["read", "write"])("finds a disk whose %ss fail, until they work again", (kind) =>
  withTrial(async ({ disk, settledVerdict, use }) => {
    disk.impair({ kind, code: "IO_ERROR" });
    await use("orders-0");
    expect(await settledVerdict()).toEqual({ error: "IO_ERROR", isInDoubt: true });
    disk.impair(undefined);
    expect(await settledVerdict()).toEqual({});
    expect(disk.paths()).toEqual(["/data/orders-0/0.log"]);
  }),
);

it("names one unreadable partition, and blames the disk only for two", () =>
  withTrial(async ({ disk, settledVerdict, stalls, use }) => {
    disk.impair({ kind: "read", code: "IO_ERROR", inPath: "orders" });
    await use("orders-0");
    expect(await settledVerdict()).toEqual({});
    expect(stalls.list()).toMatchObject([{ subjects: ["/data/orders-0/0.log"] }]);
    await use("orders-1");
    expect(await settledVerdict()).toEqual({ error: "IO_ERROR" });
  }));

it("counts a full disk as failing only when the metadata has no room", () =>
  withTrial(async ({ disk, settledVerdict, use }) => {
    disk.impair({ kind: "write", code: "STORAGE_FULL" });
    await use("orders-0");
    expect(await settledVerdict()).toEqual({});
    await use("__cluster_metadata-0");
    expect((await settledVerdict()).error).toBe("STORAGE_FULL");
  }));
