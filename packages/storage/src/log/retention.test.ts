import { Simulation } from "@millrace/simulation";
import { describe, expect, it } from "vitest";
import { appendFlushed, batchOf, createLog, openManager } from "../testdata/harness.js";
import type { Log } from "./log.js";

describe("retention by time", () => {
  it("keeps new records without a timestamp that share a segment with old ones", async () => {
    const simulation = new Simulation({ seed: 1 });
    const runtime = simulation.node("broker").runtime();
    const { clock } = runtime;
    await simulation.run(async () => {
      const manager = await openManager({ runtime });
      const log = await createLog(manager, { "retention.ms": "60000" });
      await appendFlushed(log, { values: ["old"], timestamp: clock.nowMs() - 100_000 });
      await appendFlushed(log, { values: ["new"], timestamp: -1 });
      await log.applyRetention(clock.nowMs());
      expect(log.logStartOffset).toBe(0);
      await log.applyRetention(clock.nowMs() + 61_000);
      expect(log.logStartOffset).toBe(2);
      await manager.close();
    });
  });

  it("counts from the last write where records have no timestamp", async () => {
    const simulation = new Simulation({ seed: 2 });
    const { clock, ...runtime } = simulation.node("broker").runtime();
    await simulation.run(async () => {
      const manager = await openManager({ runtime: { ...runtime, clock } });
      const log = await createLog(manager, { "retention.ms": "60000", "segment.bytes": "100" });
      await appendFlushed(log, { values: ["first"], timestamp: -1 });
      await simulation.sleep(50_000);
      await appendFlushed(log, { values: ["second"], timestamp: -1 });
      await log.applyRetention(clock.nowMs());
      expect(log.logStartOffset).toBe(0);
      await simulation.sleep(20_000);
      await log.applyRetention(clock.nowMs());
      expect(log.logStartOffset).toBe(1);
      await simulation.sleep(50_000);
      await log.applyRetention(clock.nowMs());
      expect(log.logStartOffset).toBe(2);
      await manager.close();
    });
  });
});

describe("retention of the active segment", () => {
  it.each([undefined, 1])("keeps a record that arrives meanwhile, with uploads to %s", (end) => {
    const simulation = new Simulation({ seed: 1 });
    const runtime = simulation.node("broker").runtime();
    return simulation.run(async () => {
      const manager = await openManager({ runtime });
      const log = await createLog(manager, { "retention.ms": "60000" });
      await appendFlushed(log, { values: ["old"], timestamp: runtime.clock.nowMs() - 100_000 });
      log.uploadedOffset = end;
      await Promise.all([
        log.applyRetention(runtime.clock.nowMs()),
        appendFlushed(log, { values: ["new"], timestamp: runtime.clock.nowMs() }),
      ]);
      expect([log.state, log.logStartOffset, log.flushedOffset]).toEqual(["online", 1, 2]);
      await manager.close();
    });
  });
});

describe("forgetting idle producers", () => {
  it("keeps those found at a start, however old their records say they are", async () => {
    const simulation = new Simulation({ seed: 2 });
    const node = simulation.node("broker");
    await simulation.run(async () => {
      const batch = { values: ["x"], timestamp: 1_000, producerId: 7, baseSequence: 0 };
      await appendFlushed(await createLog(await openManager({ runtime: node.runtime() })), batch);
      node.crash();
      const runtime = node.runtime();
      const manager = await openManager({ runtime });
      const log = manager.getLog("events", 0);
      log?.updateConfig({ ...log.config, retentionMs: -1 });
      await manager.applyRetention(runtime.clock.nowMs());
      expect(log?.append(batchOf(batch), { leaderEpoch: 0 })).toMatchObject({ isDuplicate: true });
      await simulation.sleep(86_400_001);
      await manager.applyRetention(runtime.clock.nowMs());
      expect(log?.producers.size).toBe(0);
    });
  });

  it("keeps a bounded number in all logs together, and takes from those that have the most", async () => {
    const simulation = new Simulation({ seed: 3 });
    await simulation.run(async () => {
      const runtime = simulation.node("broker").runtime();
      const manager = await openManager({ runtime, config: { producersMax: 20 } });
      const logs: Log[] = [];
      for (const [partition, count] of [15, 2, 30, 5].entries()) {
        const log = await createLog(manager, {}, partition);
        logs.push(log);
        for (let producerId = 0; producerId < count; producerId++) {
          await appendFlushed(log, { values: ["x"], producerId, baseSequence: 0 });
        }
      }
      expect(logs.map(({ producers }) => producers.size)).toEqual([15, 2, 30, 5]);
      await simulation.sleep(6_000);
      expect(logs.map(({ producers }) => producers.size)).toEqual([6, 2, 6, 5]);
      const newest = batchOf({ values: ["x"], producerId: 29, baseSequence: 0 });
      expect(logs[2]?.append(newest, { leaderEpoch: 0 })).toMatchObject({ isDuplicate: true });
      await manager.close();
    });
  });

  it("keeps only so many, those that wrote last, over a restart too", async () => {
    const simulation = new Simulation({ seed: 3 });
    const node = simulation.node("broker");
    await simulation.run(async () => {
      const config = { producersPerLogMax: 10 };
      const log = await createLog(await openManager({ runtime: node.runtime(), config }));
      const batch = (producerId: number, baseSequence = 0) => ({
        values: ["x"],
        producerId,
        baseSequence,
      });
      for (let producerId = 0; producerId < 15; producerId++) {
        await appendFlushed(log, batch(producerId));
        await appendFlushed(log, batch(0, producerId + 1));
      }
      expect(log.producers.size).toBe(10);
      node.crash();
      const manager = await openManager({ runtime: node.runtime(), config });
      const again = manager.getLog("events", 0);
      expect(again?.producers.size).toBe(10);
      for (const [producerId, isDuplicate] of [
        [14, true],
        [6, true],
        [5, false],
      ] as const) {
        const outcome = again?.append(batchOf(batch(producerId)), { leaderEpoch: 0 });
        expect(outcome).toMatchObject({ isDuplicate });
      }
    });
  });
});
