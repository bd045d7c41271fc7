import { expect, it } from "vitest";
import { appendBatches, withLog } from "../testdata/log-scene.js";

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
