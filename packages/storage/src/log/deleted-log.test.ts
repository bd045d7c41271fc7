import { createSimRuntime } from "@millrace/simulation";
import { describe, expect, it } from "vitest";
import { appendFlushed, createLog, openManager, valuesOf } from "../testdata/harness.js";
import { appendBatches, BATCH_BYTES, segmentPath, withLog } from "../testdata/log-scene.js";
import type { Log } from "./log.js";

const changes: Record<string, (log: Log) => Promise<unknown>> = {
  deleteRecordsBefore: (log) => log.deleteRecordsBefore(1),
  truncateTo: (log) => log.truncateTo(1),
  truncateFullyAndStartAt: (log) => log.truncateFullyAndStartAt(7),
  rollSegment: (log) => log.rollSegment(),
};

describe.each(Object.entries(changes))("%s on a deleted log", (_, change) => {
  it.each(["before", "after"])("is refused %s a new log takes the name", async (moment) => {
    const { simulation, node } = createSimRuntime();
    await simulation.run(async () => {
      const manager = await openManager({ runtime: node.runtime() });
      const log = await createLog(manager);
      await appendFlushed(log, { values: ["first"] });
      await appendFlushed(log, { values: ["second"] });
      await manager.deleteLog(log);
      const early = moment === "after" ? await createLog(manager) : undefined;

      await expect(change(log)).rejects.toMatchObject({ code: "KAFKA_STORAGE_ERROR" });

      const successor = early ?? (await createLog(manager));
      await appendFlushed(successor, { values: ["new"] });
      expect(await valuesOf(successor)).toEqual(new Map([[0, "new"]]));
      await manager.close();
    });
  });
});

it("damage that a slow read finds in a deleted log does not quarantine a new log of that name", () =>
  withLog({}, async ({ disk, log, manager, restart, runtime }) => {
    await appendBatches(log, 1);
    disk.flipBit(segmentPath(0), 8 * (BATCH_BYTES - 2));
    disk.impair({ kind: "read", delayMs: 5_000 });
    const read = valuesOf(log).catch((error) => error.code);
    await runtime.clock.sleep(100);
    disk.impair(undefined);
    await manager.deleteLog(log);
    await createLog(manager);

    expect(await read).toBe("CORRUPT_MESSAGE");
    expect((await restart()).damage).toBeUndefined();
  }));
