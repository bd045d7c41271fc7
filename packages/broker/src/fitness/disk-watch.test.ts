import { createSimRuntime } from "@millrace/simulation";
import { expect, it } from "vitest";
import { DiskWatch, IDLE_DISK } from "./disk-watch.js";

function withFile(play) {
  const { node, runtime, simulation } = createSimRuntime();
  const watch = new DiskWatch(runtime.clock);
  return simulation.run(async () => {
    const file = await watch.watch(runtime.fileSystem).open("/file", "createNew");
    await play({ disk: node.disk, file, node, sleep: (ms) => simulation.sleep(ms), watch });
  });
}

it("reports the age of the oldest operation until it ends", () =>
  withFile(async ({ disk, file, sleep, watch }) => {
    disk.hang();
    const first = file.sync();
    await sleep(3_000);
    const second = file.size();
    await sleep(1_000);
    expect(watch.read()).toMatchObject({ pendingMs: 4_000, longestMs: 4_000 });
    disk.resume();
    await Promise.all([first, second]);
    expect(watch.read().pendingMs).toBe(0);
    expect(watch.read().longestMs).toBeGreaterThanOrEqual(4_000);
    await sleep(10_000);
    expect(watch.read()).toEqual(IDLE_DISK);
  }));

it("counts a disk as slow only while further syncs are slow", () =>
  withFile(async ({ disk, file, sleep, watch }) => {
    const syncAndRead = async () => {
      await file.sync();
      return watch.read();
    };
    disk.delaySyncs(1_000);
    await syncAndRead();
    await sleep(8_000);
    expect(watch.read().slowForMs).toBe(0);
    expect((await syncAndRead()).slowForMs).toBeGreaterThanOrEqual(9_000);
    disk.delaySyncs(0);
    expect((await syncAndRead()).slowForMs).toBe(0);
  }));

it("forgets an operation that fails", () =>
  withFile(async ({ file, watch }) => {
    await file.close();
    await expect(file.sync()).rejects.toMatchObject({ code: "IO_ERROR" });
    expect(watch.read().pendingMs).toBe(0);
  }));

it("counts slow writes, although the syncs are quick", () =>
  withFile(async ({ disk, file, watch }) => {
    disk.impair({ kind: "write", delayMs: 1_000 });
    for (let round = 0; round < 5; round++) {
      await file.write([new Uint8Array(1)], 0);
      await file.sync();
      watch.read();
    }
    expect(watch.read().slowForMs).toBeGreaterThanOrEqual(4_000);
  }));

it("does not blame the disk for a process that hardly runs", () =>
  withFile(async ({ file, node, watch }) => {
    for (let round = 0; round < 30; round++) {
      const synced = file.sync();
      node.pause(700);
      await synced;
      expect(watch.read().slowForMs).toBe(0);
    }
  }));

it("leaves out the first pause of a process, and counts a hang that outlasts it", () =>
  withFile(async ({ disk, file, node, sleep, watch }) => {
    disk.hang();
    void file.sync();
    node.pause(7_000);
    await sleep(7_000);
    expect(watch.read().longestMs).toBeLessThan(500);
    await sleep(3_000);
    expect(watch.read().pendingMs).toBeGreaterThanOrEqual(3_000);
  }));
