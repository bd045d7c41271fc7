import { FileError } from "@millrace/runtime";
import { describe, expect, it, vi } from "vitest";
import { PRODUCER_SNAPSHOT_SUFFIX, segmentFileName } from "../files/segment-name.js";
import { appendFlushed, batchOf, createLog, valuesOf } from "../testdata/harness.js";
import { appendBatches, type LogScene, withLog } from "../testdata/log-scene.js";
import type { Log } from "./log.js";

const OPTIONS = { topic: { "segment.bytes": "300" }, storage: { reserveBytes: 256 * 1024 } };

/** Ten records. The last has a new epoch, and shares its round with other logs, in the journal. */
async function prepare({ log, manager }: LogScene) {
  await appendBatches(log, 9);
  const others = await Promise.all([1, 2, 3, 4].map((at) => createLog(manager, {}, at)));
  const rounds = others.map((other) => appendFlushed(other, { values: ["other"] }));
  log.append(batchOf({ values: ["of a lost epoch"] }), { leaderEpoch: 1 });
  await Promise.all([log.whenFlushed(9), ...rounds]);
  expect(log.recoveryPoint).toBe(9);
}

describe.each<[string, (log: Log) => Promise<void>, number[]]>([
  ["a truncation", (log) => log.truncateTo(2), [0, 1, 2]],
  ["a full truncation", (log) => log.truncateFullyAndStartAt(99), [99]],
])("%s, while another process takes all space that becomes free,", (_, cut, offsets) => {
  it("waits at whichever step the disk fills up", async () => {
    let hasWaited = true;
    let delayMs = 0;
    for (; hasWaited; delayMs++) {
      await withLog(OPTIONS, async (scene) => {
        const { disk, log, logged, restart, runtime } = scene;
        await prepare(scene);
        const fillForAWhile = async () => {
          await runtime.clock.sleep(delayMs);
          disk.setCapacity(0);
          await runtime.clock.sleep(45_000);
          disk.setCapacity(2 ** 30);
          await runtime.clock.sleep(5_000);
        };
        await Promise.all([fillForAWhile(), cut(log)]);
        hasWaited = logged.includes("waiting for disk space or file handles");
        await appendBatches(log, 1);
        expect([...(await valuesOf(await restart())).keys()]).toEqual(offsets);
      });
    }
    expect(delayMs).toBeGreaterThan(5);
  });

  it("fails after a minute, and the next start finds the records", () =>
    withLog(OPTIONS, async (scene) => {
      const { disk, log, restart, runtime } = scene;
      await prepare(scene);
      disk.setCapacity(0);
      const startMs = runtime.clock.monotonicMs();
      await expect(cut(log)).rejects.toMatchObject({ code: "KAFKA_STORAGE_ERROR" });
      expect(runtime.clock.monotonicMs() - startMs).toBeCloseTo(60_000, -4);
      disk.setCapacity(2 ** 30);
      expect((await valuesOf(await restart())).size).toBe(10);
    }));
});

it("fails a truncation that cannot sync the removal of a producer snapshot", () =>
  withLog(OPTIONS, async ({ log, runtime: { fileSystem } }) => {
    await appendBatches(log, 9);
    const path = `/data/events-0/${segmentFileName(5, PRODUCER_SNAPSHOT_SUFFIX)}`;
    await (await fileSystem.open(path, "createNew")).close();
    const syncDirectory = fileSystem.syncDirectory.bind(fileSystem);
    vi.spyOn(fileSystem, "syncDirectory").mockImplementation(async (directory) => {
      await fileSystem.status(path).catch(() => {
        throw new FileError("TOO_MANY_OPEN_FILES", directory, "too many open files");
      });
      await syncDirectory(directory);
    });
    await expect(log.truncateTo(2)).rejects.toMatchObject({ code: "KAFKA_STORAGE_ERROR" });
  }));
