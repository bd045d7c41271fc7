import { expect, it, vi } from "vitest";
import { withLog } from "../testdata/log-scene.js";
import { NamedLog, numbered } from "../testdata/named-log.js";

/** Stores the index of ten names in a file, of which no page is in memory. */
async function indexed({ disk, log, manager }) {
  const named = new NamedLog(manager, log);
  manager.names.entryCache.bytesMax = 0;
  await named.append(numbered(10));
  await named.settle();
  named.readBytes = 0;
  return { named, path: disk.paths().find((path) => path.endsWith(".names")) };
}

it("fails a look-up for want of file handles, and keeps the file", () =>
  withLog({}, async (scene) => {
    const { named, path } = await indexed(scene);
    scene.disk.impair({ kind: "open", code: "TOO_MANY_OPEN_FILES", inPath: path });
    await expect(named.find(["name-3"])).rejects.toThrow(
      "the name index of events-0 cannot be read",
    );
    scene.disk.impair(undefined);
    expect(await named.find(["name-3"])).toEqual([[3]]);
    expect(named.readBytes).toBe(0);
  }));

it("finds a name's last record in the log when the file cannot be read", () =>
  withLog({}, async (scene) => {
    const { named, path } = await indexed(scene);
    scene.disk.impair({ kind: "read", code: "IO_ERROR", inPath: path });
    expect(await named.index.findLast(named.hashOf("name-3"), 10)).toBe(3);
    expect(named.readBytes).toBeGreaterThan(0);
  }));

it.each([
  ["IO_ERROR", true],
  ["TOO_MANY_OPEN_FILES", false],
] as const)("answers after %s while it loads a file (built again: %s)", (code, isRebuilt) =>
  withLog({}, async (scene) => {
    const { path } = await indexed(scene);
    await scene.manager.close();
    const named = await NamedLog.open(scene.runtime);
    scene.disk.failNext("open", { code, path });
    await Promise.allSettled([named.index.load()]);
    expect(await named.find(["name-3"])).toEqual([[3]]);
    expect(named.readBytes > 0).toBe(isRebuilt);
  }),
);

it("fails a look-up while the log cannot be read, and answers afterwards", () =>
  withLog({}, async ({ log, manager }) => {
    const named = new NamedLog(manager, log);
    await named.append(["name"]);
    const read = vi.spyOn(log, "read").mockReturnValue({ chunks: [], sizeBytes: 0, nextOffset: 0 });
    await expect(named.find(["name"])).rejects.toThrow("no batch at offset 0");
    read.mockRestore();
    expect(await named.find(["name"])).toEqual([[0]]);
  }));

it("answers when records are deleted while it indexes them", () =>
  withLog({}, async ({ log, manager }) => {
    const named = new NamedLog(manager, log);
    await named.append(["name", "name"]);
    vi.spyOn(log, "read").mockImplementationOnce(async (options) => {
      await log.deleteRecordsBefore(1);
      return await log.read(options);
    });
    expect(await named.find(["name"])).toEqual([[1]]);
  }));

it("fails a look-up while both its memory and the disk are full", () =>
  withLog({}, async ({ disk, log, manager }) => {
    const named = new NamedLog(manager, log);
    Object.assign(manager.names.limits, { tableBytes: 1, tableEntries: 4 });
    await named.append(numbered(5));
    await named.append(numbered(5));
    disk.setCapacity(disk.usedBytes);
    await expect(named.find(["name-3"])).rejects.toThrow("too full for the index");
    disk.setCapacity(2 ** 30);
    expect(await named.find(["name-3"])).toEqual([[3, 8]]);
  }));

it("refuses a look-up in a closed log", () =>
  withLog({}, async ({ log, manager }) => {
    await manager.close();
    await expect(new NamedLog(manager, log).find(["name"])).rejects.toThrow("the log is closed");
  }));
