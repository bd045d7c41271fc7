import { expect, it, vi } from "vitest";
import { batchOf, valuesOf } from "../testdata/harness.js";
import { altered, appendKeyed, headersOf, recordsOf } from "../testdata/keyed-log.js";
import { segmentPath, withLog } from "../testdata/log-scene.js";
import { batchFor, readCommitted } from "../testdata/transactional-log.js";
import { CompactionPacer } from "./compaction-pacer.js";
import { CompactionSource } from "./compaction-source.js";

const topic = { "cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0" };
const now = { nowMs: 5_000 };

/** Seals a segment with two values of one key. */
async function overwrite({ log, runtime }, newest: string | null = "new") {
  for (const value of ["old", newest]) {
    await appendKeyed(log, { records: [{ key: "key", value }] }, runtime.compute);
  }
  await log.rollSegment();
}

it.each([
  ["its base offset is 9", (bytes) => bytes.fill(9, 7, 8)],
  ["it is not a batch header", (bytes) => bytes.fill(0, 0, 20)],
  ["it is longer than the file", (bytes) => bytes.fill(9, 10, 11)],
  ["the file is shorter than it was", (bytes) => bytes.slice(0, -1)],
])("quarantines a log and keeps its damaged file: %s", (problem, damage) =>
  withLog({ topic }, async (scene) => {
    const { disk, log, manager } = scene;
    await overwrite(scene);
    const damaged = damage(disk.peek(segmentPath(0)));
    disk.replaceContent(segmentPath(0), damaged);
    expect(await manager.cleaner.clean(now)).toEqual([]);
    expect(log.damage).toContain(problem);
    expect(disk.peek(segmentPath(0))).toEqual(damaged);
  }),
);

it("names the file whose records cannot be parsed", () =>
  withLog({ topic }, async (scene) => {
    const { log, manager, runtime } = scene;
    const batch = altered(
      batchOf({ values: ["value"] }),
      (copy) => copy.fill(255, 61),
      runtime.compute,
    );
    log.append(batch, { leaderEpoch: 0 });
    await overwrite(scene);
    expect(await manager.cleaner.clean(now)).toEqual([]);
    expect(log.uncleanable).toContain(segmentPath(0));
  }));

it.each([".log.cleaned", ".log", ".index", ".timeindex", ".log.swap"])(
  "finishes a swap whose rename of %s finds no space at first",
  (suffix) =>
    withLog({ topic: { ...topic, "file.delete.delay.ms": "0" } }, async (scene) => {
      const { disk, log, manager, runtime } = scene;
      await overwrite(scene);
      disk.failNext("rename", {
        code: "STORAGE_FULL",
        path: segmentPath(0).replace(".log", suffix),
      });
      const [report] = await manager.cleaner.clean(now);
      expect(report.elapsedMs).toBeGreaterThanOrEqual(100);
      expect(await valuesOf(log)).toEqual(new Map([[1, "new"]]));
      await runtime.clock.sleep(1_000);
      expect(disk.paths().filter((path) => path.endsWith(".deleted"))).toEqual([]);
    }),
);

it.each(["STORAGE_FULL", "IO_ERROR"] as const)(
  "goes offline if %s lasts during a swap, which the next start finishes",
  (code) =>
    withLog({ topic }, async (scene) => {
      const { disk, log, manager, restart } = scene;
      await overwrite(scene);
      disk.impair({ kind: "rename", code, inPath: ".swap" });
      expect(await manager.cleaner.clean(now)).toEqual([]);
      expect(log.state).toBe("offline");
      disk.impair(undefined);
      expect(await valuesOf(await restart())).toEqual(new Map([[1, "new"]]));
    }),
);

it("tries again when an overdue segment could not be rolled", () =>
  withLog(
    { topic: { ...topic, "max.compaction.lag.ms": "1" } },
    async ({ disk, log, logged, manager, runtime }) => {
      await appendKeyed(log, { records: [{ key: "key", value: "value" }] }, runtime.compute);
      disk.failNext("create", { code: "STORAGE_FULL", path: segmentPath(1) });
      expect(await manager.cleaner.clean(now)).toEqual([]);
      expect(logged).toContain("a compacted log cannot be looked at now");
      expect(await manager.cleaner.clean(now)).toHaveLength(1);
    },
  ));

it("keeps a tombstone whose retention never ends", () =>
  withLog(
    { topic: { ...topic, "delete.retention.ms": `${Number.MAX_SAFE_INTEGER}` } },
    async (scene) => {
      const { log, manager, runtime } = scene;
      await overwrite(scene, null);
      await manager.cleaner.clean(now);
      await manager.cleaner.clean({ nowMs: 2 ** 50 });
      expect(await recordsOf(log, runtime.compute)).toMatchObject([
        { value: null, timestamp: 1_000 },
      ]);
    },
  ));

it.each(["commit", "rollBack"])(
  "removes a %s marker `delete.retention.ms` after its records",
  (kind) =>
    withLog(
      { topic: { ...topic, "delete.retention.ms": "100" } },
      async ({ disk, log, manager, restart, runtime }) => {
        const write = (value) => ({ kind: "record", key: "key", value });
        const entries = [];
        for (const step of [write("old"), { kind }, write("new"), { kind: "commit" }]) {
          const entry = { ...step, producerId: 7, epoch: 0 };
          log.append(batchFor(entries, entry), { leaderEpoch: 0 });
          entries.push(entry);
        }
        await log.whenFlushed(3);
        await log.rollSegment();
        const markersAt = async (nowMs) => {
          await manager.cleaner.clean({ nowMs });
          const headers = await headersOf(log, runtime.compute);
          return headers.filter(({ isControl }) => isControl).map(({ baseOffset }) => baseOffset);
        };
        expect(await markersAt(5_000)).toEqual([1, 3]);
        expect(await markersAt(5_099)).toEqual([1, 3]);
        expect(await markersAt(5_100)).toEqual([3]);
        const committed = new Map([[2, write("new")]]);
        expect(await readCommitted(log)).toEqual(committed);
        await manager.close();
        for (const path of disk.paths().filter((each) => /snapshot|producer-state/.test(each))) {
          disk.loseFile(path);
        }
        expect(await readCommitted(await restart())).toEqual(committed);
      },
    ),
);

it("pauses within a large batch, and keeps the right records", ({ onTestFinished }) =>
  withLog({ topic }, async ({ log, manager, runtime }) => {
    onTestFinished(() => void vi.restoreAllMocks());
    vi.spyOn(CompactionPacer.prototype, "isDue", "get").mockReturnValue(true);
    const breathe = vi.spyOn(CompactionPacer.prototype, "breathe");
    const records = Array.from({ length: 640 }, (_, at) => ({ key: `${at % 2}`, value: `${at}` }));
    await appendKeyed(log, { records, codec: "gzip" }, runtime.compute);
    await log.rollSegment();
    await manager.cleaner.clean(now);
    // Each of the four walks through the batch pauses after every 64 records.
    expect(breathe.mock.calls.length).toBeGreaterThanOrEqual(40);
    expect(await recordsOf(log, runtime.compute)).toMatchObject(records.slice(-2));
  }));

it("rests as long as it has worked while appends wait", () =>
  withLog({}, async ({ runtime: { clock } }) => {
    const pacer = new CompactionPacer({
      clock,
      maxBytesPerSecond: Infinity,
      isStopped: () => false,
      isBusy: () => true,
    });
    await clock.sleep(50);
    const beforeMs = clock.monotonicMs();
    await pacer.breathe();
    expect(clock.monotonicMs() - beforeMs).toBeCloseTo(50, -1);
  }));

it("reads into the same memory in every pass", () =>
  withLog({ topic }, async (scene) => {
    const next = vi.spyOn(CompactionSource.prototype, "next");
    for (let pass = 0; pass < 3; pass++) {
      await overwrite(scene);
      expect(await scene.manager.cleaner.clean(now)).toHaveLength(1);
    }
    const buffers = next.mock.settledResults.flatMap(({ value }) => value?.bytes.buffer ?? []);
    next.mockRestore();
    expect(new Set(buffers).size).toBe(1);
  }));

it("can yield after every batch, also if it is a marker or rolled back", () =>
  withLog({ topic }, async ({ log, manager }) => {
    const entries = [];
    for (let count = 0; count < 20; count++) {
      const kind = count % 2 === 0 ? "record" : "rollBack";
      const entry = { kind, key: "key", value: "value", producerId: 7, epoch: 0 };
      log.append(batchFor(entries, entry), { leaderEpoch: 0 });
      entries.push(entry);
    }
    await log.whenFlushed(19);
    await log.rollSegment();
    vi.spyOn(CompactionPacer.prototype, "isDue", "get").mockReturnValue(true);
    const breathe = vi.spyOn(CompactionPacer.prototype, "breathe");
    await manager.cleaner.clean(now);
    // A pass reads each batch for its map of keys, and again for the new segment.
    expect(breathe).toHaveBeenCalledTimes(2 * entries.length);
  }).finally(() => vi.restoreAllMocks()));
