import { expect, it } from "vitest";
import { RESERVE_FILE } from "../files/segment-name.js";
import { createLog, openManager } from "../testdata/harness.js";
import { appendBatches, BATCH_BYTES, withLog } from "../testdata/log-scene.js";
import { clearDataDirectory, findFalsePartition } from "./clear-directory.js";
import { SCRUB_PLACE_FILE } from "./scrubber.js";

it("gives one log to all who create a partition at once", () =>
  withLog({}, async ({ manager }) => {
    const logs = await Promise.all([1, 1, 1].map((partition) => createLog(manager, {}, partition)));
    expect(new Set(logs).size).toBe(1);
  }));

it("does not give a log to another topic of the same name", () =>
  withLog({}, async ({ log, manager }) => {
    const id = { topic: "events", partition: 0, topicId: log.topicId.replace("0", "1") };
    await expect(manager.createLog(id, log.config)).rejects.toMatchObject({
      code: "INCONSISTENT_TOPIC_ID",
    });
  }));

it("finishes a failed deletion, and never deletes the log's successor", () =>
  withLog({}, async ({ disk, log, manager, restart }) => {
    disk.failNext("syncDirectory", { code: "TOO_MANY_OPEN_FILES", path: "/data" });
    await expect(manager.deleteLog(log)).rejects.toMatchObject({ code: "TOO_MANY_OPEN_FILES" });
    await manager.deleteLog(log);
    await appendBatches(await createLog(manager), 1);
    await expect(manager.deleteLog(log)).rejects.toThrow("is not a log of /data");
    expect((await restart()).logEndOffset).toBe(1);
  }));

it("reports retention that fails, until it succeeds", () =>
  withLog({ topic: { "retention.ms": "1" } }, async ({ disk, log, manager, runtime, stalls }) => {
    await appendBatches(log, 1);
    disk.setMaxOpenFiles(0);
    await manager.applyRetention(5_000);
    await runtime.clock.sleep(4_000);
    await manager.applyRetention(5_000);
    expect(stalls.list()).toMatchObject([{ operation: "retention" }]);
    disk.setMaxOpenFiles(1_000);
    expect(await manager.applyRetention(5_000)).toBe(BATCH_BYTES);
    expect(stalls.list()).toEqual([]);
  }));

it("does not start without its indispensable log", () =>
  withLog({}, async ({ manager, runtime }) => {
    await manager.close();
    await expect(openManager({ runtime, indispensable: "metadata-0" })).rejects.toThrow(
      "/data/metadata-0 is missing",
    );
  }));

it("starts below a directory that it may not open, but not below a failing one", () =>
  withLog({}, async ({ disk, runtime }) => {
    disk.failNext("syncDirectory", { code: "PERMISSION_DENIED", path: "/srv" });
    expect((await openManager({ runtime, path: "/srv/one" })).logs()).toEqual([]);
    disk.failNext("syncDirectory", { path: "/srv" });
    await expect(openManager({ runtime, path: "/srv/two" })).rejects.toThrow("/srv");
  }));

it("says so if the reserve cannot be made on a disk with room", () =>
  withLog({}, async ({ disk, runtime }) => {
    disk.impair({ kind: "write", code: "IO_ERROR", inPath: RESERVE_FILE });
    const manager = await openManager({
      runtime,
      path: "/other",
      config: { reserveBytes: 1 << 20 },
    });
    await expect(createLog(manager)).rejects.toThrow("the reserve for a full disk cannot be made");
  }));

it("ends a pass of the scrubber whose place cannot be stored", () =>
  withLog(
    { storage: { scrubBytesPerSecond: 1_000 } },
    async ({ disk, log, logged, manager, runtime }) => {
      await appendBatches(log, 1);
      await log.rollSegment();
      disk.impair({ kind: "create", code: "STORAGE_FULL", inPath: SCRUB_PLACE_FILE });
      await runtime.clock.sleep(120_000);
      expect(manager.scrubTotals).toMatchObject({ passes: 1, damages: 0 });
      expect(logged).toContain("the place of the verification was not stored");
    },
  ));

it("clears only its own files", () =>
  withLog({}, async ({ disk, manager, runtime: { fileSystem } }) => {
    await manager.close();
    const foreign = ["/data/notes/one.txt", "/data/photos-2024/one.jpg"];
    for (const path of foreign) {
      disk.plant(path, Uint8Array.of(1));
    }
    expect(await findFalsePartition(fileSystem, "/data")).toBe("photos-2024");
    await clearDataDirectory(fileSystem, "/data", []);
    expect(disk.paths()).toEqual(foreign);
  }));
