import { expect, it } from "vitest";
import { batchOf } from "../testdata/harness.js";
import { appendBatches, BATCH_BYTES, segmentPath, withLog } from "../testdata/log-scene.js";

it("quarantines a log that has lost all its segments, also if it cannot store that", () =>
  withLog({}, async ({ disk, log, logged, manager, restart }) => {
    await appendBatches(log, 3);
    await manager.close();
    disk.loseFile(segmentPath(0));
    disk.impair({ kind: "create", code: "STORAGE_FULL", inPath: "quarantine" });
    expect((await restart()).damage).toContain("all segments up to 3 are missing");
    expect(logged).toContain("the next start must find the damage again");
    disk.impair(undefined);
    expect((await restart()).state).toBe("quarantined");
  }));

it("does not start if the disk fails while it stores a quarantine", () =>
  withLog({}, async ({ disk, log, manager, restart }) => {
    await appendBatches(log, 3);
    await manager.close();
    disk.loseFile(segmentPath(0));
    disk.impair({ kind: "create", code: "IO_ERROR", inPath: "quarantine" });
    await expect(restart()).rejects.toThrow("quarantine");
    disk.impair(undefined);
    expect((await restart()).state).toBe("quarantined");
  }));

it.each([
  ["base offset", 7],
  ["leader epoch", 15],
])("finds a wrong %s although the checkpoint of the epochs is lost", (_, byte) =>
  withLog({}, async ({ disk, log, manager, restart }) => {
    for (let count = 0; count < 5; count++) {
      log.append(batchOf({ values: ["value"] }), { leaderEpoch: 1 });
    }
    await manager.close();
    disk.loseFile(`${log.directory}/leader-epoch-checkpoint`);
    disk.flipBit(segmentPath(0), 8 * (2 * BATCH_BYTES + byte));
    const recovered = await restart();
    expect(recovered.damage).toContain(`byte ${2 * BATCH_BYTES}`);
    expect(recovered.leaderEpochs).toEqual([{ epoch: 1, startOffset: 0 }]);
  }),
);

it("distrusts a cleaner's checkpoint beyond the log's end", () =>
  withLog({}, async ({ disk, log, manager, restart }) => {
    await appendBatches(log, 3);
    await manager.close();
    for (const [stored, cleanedTo] of [
      [3, 3],
      [4, 0],
    ]) {
      disk.plant("/data/cleaner-offset-checkpoint", Buffer.from(`0\n1\nevents 0 ${stored}\n`));
      expect(await restart()).toMatchObject({ cleanedTo });
    }
  }));
