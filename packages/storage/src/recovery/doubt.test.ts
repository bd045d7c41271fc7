import { describe, expect, it } from "vitest";
import { batchOf, createLog } from "../testdata/harness.js";
import { appendBatches, BATCH_BYTES, segmentPath, withLog } from "../testdata/log-scene.js";

const SEGMENT = segmentPath(0);
const LAST = 2 * BATCH_BYTES;

describe("the last batch after a crash", () => {
  it.each([
    ["base offset", 7],
    ["length", 11],
    ["magic byte", 16],
    ["CRC", 18],
    ["value", BATCH_BYTES - 3],
    ["last byte", BATCH_BYTES - 1],
  ])("makes the log doubtful with a flipped bit in its %s", (_, byte) =>
    withLog({}, async ({ disk, log, logged, restart }) => {
      await appendBatches(log, 3);
      disk.flipBit(SEGMENT, 8 * (LAST + byte) + 2);
      const recovered = await restart();
      expect(recovered).toMatchObject({ state: "online", logEndOffset: 2 });
      expect(recovered.doubt).toContain(`byte ${LAST}`);
      expect(logged).toContain("the log may have lost acknowledged records");
    }),
  );

  it.each([
    ["is too short", (bytes) => bytes.subarray(0, -4)],
    ["ends in zeros", (bytes) => bytes.fill(0, -4)],
    ["is all zeros", (bytes) => bytes.fill(0, LAST)],
  ])("is a torn write if it %s", (_, tear) =>
    withLog({}, async ({ disk, log, restart }) => {
      await appendBatches(log, 3);
      disk.replaceContent(SEGMENT, tear(disk.peek(SEGMENT)));
      expect(await restart()).toMatchObject({ logEndOffset: 2, doubt: undefined });
    }),
  );

  it("quarantines the log if the file of epochs lacks its epoch", () =>
    withLog({}, async ({ disk, log, restart }) => {
      await appendBatches(log, 2);
      const path = `${log.directory}/leader-epoch-checkpoint`;
      const old = disk.peek(path);
      log.append(batchOf({ values: ["value"] }), { leaderEpoch: 4 });
      await log.whenFlushed(2);
      disk.replaceContent(path, old);
      expect((await restart()).damage).toContain("its leader epoch is 4");
      expect(disk.peek(SEGMENT)).toHaveLength(3 * BATCH_BYTES);
    }));
});

it("doubts a log that ends before its stored high watermark, until that is reported", () =>
  withLog({}, async ({ disk, log, restart }) => {
    await appendBatches(log, 3);
    disk.plant("/data/replication-offset-checkpoint", Buffer.from("0\n1\nevents 0 5\n"));
    expect((await restart()).doubt).toContain("5 was committed");
    // The first start has lowered the stored offset.
    const again = await restart();
    expect(again.doubt).toContain("5 was committed");
    await again.endDoubt();
    expect((await restart()).doubt).toBeUndefined();
  }));

it.each([
  ["no damage", () => {}, false],
  ["no header", (disk, path) => disk.corrupt(path, { position: 0, length: 1024 }), true],
  ["a damaged first frame", (disk, path) => disk.flipBit(path, 8 * 1100), true],
  [
    "a flipped bit in its last frame",
    (disk, path) => disk.flipBit(path, 8 * (disk.peek(path).length - 3) + 1),
    true,
  ],
])("after a commit journal with %s", (_, damage, isDoubtful) =>
  withLog({}, async ({ disk, log, manager, restart }) => {
    const others = await Promise.all([1, 2, 3, 4, 5, 6].map((at) => createLog(manager, {}, at)));
    for (let round = 0; round < 3; round++) {
      await Promise.all([log, ...others].map((each) => appendBatches(each, 1)));
    }
    disk.syncAll();
    damage(disk, "/data/commit-journal-0");
    expect((await restart()).doubt !== undefined).toBe(isDoubtful);
    expect((await restart()).doubt !== undefined).toBe(isDoubtful);
  }),
);
