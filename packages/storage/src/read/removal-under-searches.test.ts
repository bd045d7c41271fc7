import { createSimRuntime } from "@millrace/simulation";
import { describe, expect, it } from "vitest";
import type { Log } from "../log/log.js";
import { createLog, openManager, wrapFiles } from "../testdata/harness.js";
import { appendKeyed } from "../testdata/keyed-log.js";

const SLOW_READ_MS = 5_000;
const CONFIG = {
  "cleanup.policy": "compact,delete",
  "segment.bytes": "200",
  "min.cleanable.dirty.ratio": "0",
  "file.delete.delay.ms": "0",
};

/**
 * Nine records of one key, two in a segment. The first has the largest timestamp and is deleted, so
 * each search reads its segment in vain and then needs another one.
 */
async function prepare(
  { simulation, node }: ReturnType<typeof createSimRuntime>,
  timestamps = [99, 1, 2, 3, 4, 5, 6, 7, 8],
) {
  const runtime = node.runtime();
  let slowReads = 0;
  const fileSystem = wrapFiles(runtime.fileSystem, (file) => ({
    read: async (...args) => {
      if (slowReads > 0) {
        slowReads--;
        await simulation.sleep(SLOW_READ_MS);
      }
      return await file.read(...args);
    },
  }));
  const manager = await openManager({ runtime: { ...runtime, fileSystem } });
  const log = await createLog(manager, CONFIG);
  for (const timestamp of timestamps) {
    await appendKeyed(log, { records: [{ key: "k", value: "v", timestamp }] }, runtime.compute);
  }
  await log.deleteRecordsBefore(1);
  expect(log.segmentCount).toBe(5);
  return {
    manager,
    log,
    simulation,
    slowDownReads() {
      slowReads = Number.POSITIVE_INFINITY;
    },
    /** Makes the change while the search waits for its first read. Returns its offset or error. */
    async searchDuring(change: () => Promise<unknown>) {
      slowReads = 1;
      const search = log.offsetForTimestamp(3).then(
        (found) => found?.offset,
        (error) => error.code,
      );
      await simulation.sleep(100);
      await change();
      return await search;
    },
    async segmentFiles() {
      await simulation.sleep(1_000);
      return node.disk.paths().filter((path) => /\d\.log/.test(path));
    },
  };
}

function withLog(
  test: (world: Awaited<ReturnType<typeof prepare>>) => Promise<void>,
  timestamps?: number[],
) {
  const sim = createSimRuntime();
  return sim.simulation.run(async () => {
    const world = await prepare(sim, timestamps);
    await test(world);
    expect(world.log.damage).toBeUndefined();
    await world.manager.close();
  });
}

describe("a search by timestamp whose next segment is removed", () => {
  it("goes on at the new log start", () =>
    withLog(async ({ log, searchDuring, segmentFiles }) => {
      expect(await searchDuring(() => log.deleteRecordsBefore(6))).toBe(6);
      expect(await segmentFiles()).toHaveLength(2);
    }));

  it("goes on in the compacted segments", () =>
    withLog(async ({ manager, log, searchDuring, segmentFiles }) => {
      expect(await searchDuring(() => manager.cleaner.clean({ nowMs: 1_000 }))).toBe(7);
      expect(await segmentFiles()).toHaveLength(log.segmentCount);
    }));

  it("finds nothing in a log that has started again", () =>
    withLog(async ({ log, searchDuring, segmentFiles }) => {
      expect(await searchDuring(() => log.truncateFullyAndStartAt(20))).toBeUndefined();
      expect(await segmentFiles()).toHaveLength(1);
    }));

  it("fails in a deleted log, and leaves a new log of that name alone", () =>
    withLog(async ({ manager, log, searchDuring, segmentFiles }) => {
      const replace = () => manager.deleteLog(log).then(() => createLog(manager));
      expect(await searchDuring(replace)).toBe("KAFKA_STORAGE_ERROR");
      expect(await segmentFiles()).toHaveLength(1);
    }));
});

describe.each<[string, (log: Log) => Promise<unknown>]>([
  ["offsetForTimestamp", (log) => log.offsetForTimestamp(3)],
  ["maxTimestampOffset", (log) => log.maxTimestampOffset()],
  ["searchStart", (log) => log.searchStart(3)],
])("%s", (_, search) => {
  it("is refused by a deleted log, whose directory belongs to a new one", () =>
    withLog(async ({ manager, log, segmentFiles }) => {
      await manager.deleteLog(log);
      await createLog(manager);
      await expect(search(log)).rejects.toMatchObject({ code: "KAFKA_STORAGE_ERROR" });
      expect(await segmentFiles()).toHaveLength(1);
    }));

  it("does not create a segment again that a full truncation has just removed", async () => {
    const sim = createSimRuntime();
    await sim.simulation.run(async () => {
      const { manager, log, segmentFiles } = await prepare(sim);
      const truncation = log.truncateFullyAndStartAt(0);
      const codes = new Set();
      while (log.logStartOffset > 0 || log.sizeBytes > 0) {
        await search(log).catch((error) => codes.add(error.code));
        await sim.simulation.sleep(1);
      }
      await truncation;
      expect([...codes]).toEqual(["OFFSET_OUT_OF_RANGE"]);
      expect(await segmentFiles()).toHaveLength(1);
      await manager.close();
    });
  });
});

it("finds the largest timestamp that is left, whenever a trim removes the largest", async () => {
  const offsets = new Set();
  for (let delayMs = 0; !offsets.has(1); delayMs += SLOW_READ_MS) {
    await withLog(
      async ({ log, simulation, slowDownReads }) => {
        slowDownReads();
        const search = log.maxTimestampOffset();
        await simulation.sleep(delayMs);
        await log.deleteRecordsBefore(2);
        offsets.add((await search)?.offset);
      },
      [99, 50, 2, 3, 4, 5, 6, 7, 8],
    );
  }
  expect([...offsets]).toEqual([8, 1]);
});
