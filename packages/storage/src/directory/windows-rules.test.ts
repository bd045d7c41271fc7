import { type SimNode, Simulation } from "@millrace/simulation";
import { expect, it } from "vitest";
import type { Log } from "../log/log.js";
import { parseLogConfig } from "../log-config.js";
import type { LogManager } from "../log-manager.js";
import { appendFlushed, createLog, openManager, valuesOf } from "../testdata/harness.js";
import { appendKeyed, recordsOf, tableOf } from "../testdata/keyed-log.js";

const CHECKPOINT = "/data/log-start-offset-checkpoint";
const compacted = { "cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0" };

interface Machine {
  readonly simulation: Simulation;
  readonly node: SimNode;
  readonly manager: LogManager;
}

async function onWindows(test: (machine: Machine) => Promise<void>): Promise<void> {
  const simulation = new Simulation({ seed: 1 });
  const node = simulation.node("broker");
  node.disk.useWindowsRules();
  await simulation.run(async () =>
    test({ simulation, node, manager: await openManager({ runtime: node.runtime() }) }),
  );
}

/** Returns a log of three segments, of which the first is retired and still open. */
async function trimmedLog(manager: LogManager): Promise<Log> {
  const log = await createLog(manager);
  for (const value of ["a", "b", "c"]) {
    await log.rollSegment();
    await appendFlushed(log, { values: [value] });
  }
  await log.deleteRecordsBefore(1);
  return log;
}

it("cleans a segment again while its earlier files are open, and removes them all later", () =>
  onWindows(async ({ manager, node, simulation }) => {
    const { compute } = node.runtime();
    const log = await createLog(manager, compacted);
    for (const value of ["1", "2", "3", "4"]) {
      await appendKeyed(log, { records: [{ key: "price", value }] }, compute);
      await log.rollSegment();
      expect(await manager.cleaner.clean({ nowMs: 1_000_000 })).toHaveLength(1);
    }
    expect(tableOf(await recordsOf(log, compute))).toEqual(new Map([["price", "4"]]));
    await simulation.sleep(61_000);
    expect(node.disk.paths().filter((path) => path.endsWith(".deleted"))).toEqual([]);
  }));

it("deletes a log whose retired segment is open", () =>
  onWindows(async ({ manager, node }) => {
    await manager.deleteLog(await trimmedLog(manager));
    await manager.close();
    expect(node.disk.paths().filter((path) => path.includes("events-0"))).toEqual([]);
  }));

it.each([5, 50, 150])("deletes a log %i seconds into a slow cleaning", (seconds) =>
  onWindows(async ({ manager, node, simulation }) => {
    const log = await createLog(manager, compacted);
    const records = [{ key: "price", value: "x".repeat(100_000) }];
    for (let count = 0; count < 100; count++) {
      await appendKeyed(log, { records }, node.runtime().compute);
    }
    await log.rollSegment();
    const cleaning = manager.cleaner.clean({ nowMs: 1_000_000, maxBytesPerSecond: 100_000 });
    await simulation.sleep(seconds * 1_000);
    await manager.deleteLog(log);
    expect(await cleaning).toEqual([]);
  }),
);

it("waits for a checkpoint that another program holds", () =>
  onWindows(async ({ manager, node, simulation }) => {
    const log = await trimmedLog(manager);
    node.disk.hold(CHECKPOINT, 3_000);
    await log.deleteRecordsBefore(2);
    expect(simulation.nowMs).toBeGreaterThan(3_000);
    expect(await appendFlushed(log, { values: ["d"] })).toBe(3);
  }));

it("names a file that stays held, and loses nothing", () =>
  onWindows(async ({ manager, node, simulation }) => {
    const log = await trimmedLog(manager);
    node.disk.hold(CHECKPOINT, 60_000);
    await expect(log.deleteRecordsBefore(2)).rejects.toMatchObject({ code: "KAFKA_STORAGE_ERROR" });
    expect((await manager.failed).message).toMatch(
      /log-start-offset-checkpoint.*Close the program/,
    );

    node.crash({ powerLoss: true });
    await simulation.sleep(60_000);
    const recovered = await createLog(await openManager({ runtime: node.runtime() }));
    expect([...(await valuesOf(recovered)).values()]).toEqual(["b", "c"]);
  }));

it("refuses a log whose name differs from another's only in case", () =>
  onWindows(async ({ manager }) => {
    const { topicId } = await createLog(manager);
    const twin = manager.createLog({ topic: "Events", topicId, partition: 0 }, parseLogConfig({}));
    await expect(twin).rejects.toMatchObject({ code: "INVALID_TOPIC_EXCEPTION" });
  }));
