import { expect, it } from "vitest";
import { createLog } from "../testdata/harness.js";
import { appendBatches, segmentPath, withLog } from "../testdata/log-scene.js";

it.each(["truncateTo", "deleteRecordsBefore"])(
  "does not take %s during a slice for damage",
  (cut) =>
    withLog({}, async ({ disk, log, runtime }) => {
      await appendBatches(log, 3);
      await log.rollSegment();
      disk.impair({ kind: "read", delayMs: 1_000 });
      const slice = log.scrub(undefined, 1_000);
      await runtime.clock.sleep(100);
      disk.impair(undefined);
      await log[cut](cut === "truncateTo" ? 1 : 3);
      expect((await slice).damage).toBeUndefined();
      expect(log.state).toBe("online");
    }),
);

it("passes over a deleted log, and leaves a new log of that name alone", () =>
  withLog({}, async ({ disk, log, manager }) => {
    for (const count of [3, 3]) {
      await appendBatches(log, count);
      await log.rollSegment();
    }
    await log.deleteRecordsBefore(3);
    await manager.deleteLog(log);
    await createLog(manager);

    expect(await log.scrub(undefined, 1_000)).toEqual({ verifiedBytes: 0 });
    expect(disk.paths()).not.toContain(segmentPath(3));
  }));
