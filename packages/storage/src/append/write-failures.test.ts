import { expect, it, vi } from "vitest";
import { appendBatches, segmentPath, withLog } from "../testdata/log-scene.js";

it("goes offline if it cannot durably take back a write that found no space", () =>
  withLog({}, async ({ disk, log, restart }) => {
    await appendBatches(log, 1);
    disk.setCapacity(disk.usedBytes + 10);
    disk.failNext("sync", { code: "STORAGE_FULL", path: segmentPath(0) });
    await expect(appendBatches(log, 1)).rejects.toMatchObject({ code: "KAFKA_STORAGE_ERROR" });
    expect(log.state).toBe("offline");
    disk.setCapacity(2 ** 30);
    expect(await restart()).toMatchObject({ state: "online", logEndOffset: 1 });
  }));

it("logs a listener that throws, and calls the others", () =>
  withLog({}, async ({ log, logged }) => {
    const other = vi.fn();
    log.subscribe(() => {
      throw new Error("broken");
    });
    log.subscribe(other);
    await appendBatches(log, 1);
    expect(other).toHaveBeenCalled();
    expect(logged).toContain("listener failed");
  }));

it("removes the empty segment of a failed roll when it is truncated", () =>
  withLog({}, async ({ disk, log, restart }) => {
    await appendBatches(log, 3);
    const stop = disk.onOperation(({ kind, path }) => {
      if (kind === "create" && path === segmentPath(3)) {
        disk.failNext("syncDirectory", { code: "STORAGE_FULL" });
      }
    });
    await expect(log.rollSegment()).rejects.toMatchObject({ code: "STORAGE_FULL" });
    stop();
    expect(disk.paths()).toContain(segmentPath(3));
    await log.truncateTo(1);
    await appendBatches(log, 1);
    expect(await restart()).toMatchObject({ state: "online", logEndOffset: 2, segmentCount: 1 });
  }));
