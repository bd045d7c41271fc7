import { expect, it } from "vitest";
import { appendBatches, BATCH_BYTES, segmentPath, withLog } from "../testdata/log-scene.js";
import { batchFor } from "../testdata/transactional-log.js";

const topic = { "index.interval.bytes": "0" };
const wipeHeader = (disk, batch) =>
  disk.corrupt(segmentPath(0), { position: batch * BATCH_BYTES, length: 20 });

it.each([
  ["0", 3],
  ["4096", 1],
])("refuses a truncation that would cut too much (index interval %s)", (interval, damaged) =>
  withLog({ topic: { "index.interval.bytes": interval } }, async ({ disk, log, restart }) => {
    await appendBatches(log, 6);
    wipeHeader(disk, damaged);
    await expect(log.truncateTo(4)).rejects.toMatchObject({ code: "CORRUPT_MESSAGE" });
    expect(log.state).toBe("quarantined");
    expect(await restart()).toMatchObject({ state: "quarantined", logEndOffset: 6 });
  }),
);

it.each([
  [1, "quarantined"],
  [4, "online"],
])("truncates to offset 4 with damage at %i, and is then %s", (damaged, state) =>
  withLog({ topic }, async ({ disk, log }) => {
    await appendBatches(log, 6);
    wipeHeader(disk, damaged);
    await log.truncateTo(4);
    expect([log.logEndOffset, log.state]).toEqual([4, state]);
  }),
);

it("still hides an aborted record behind the damage after a crash", () =>
  withLog({ topic }, async ({ disk, log, restart, runtime }) => {
    await appendBatches(log, 3);
    for (const kind of ["record", "rollBack"] as const) {
      log.append(batchFor([], { kind, key: "key", value: "aborted", producerId: 7, epoch: 0 }), {
        leaderEpoch: 0,
      });
    }
    await appendBatches(log, 3);
    // The start verifies nothing that the stored indexes and recovery point cover.
    await log.storeHints();
    await runtime.clock.sleep(10_000);
    disk.syncAll();
    wipeHeader(disk, 1);
    const recovered = await restart();
    const { chunks } = await recovered.read({
      offset: 3,
      endOffset: 8,
      maxBytes: 1_000,
      minOneBatch: true,
      view: "committed",
    });
    expect(Buffer.concat(chunks).includes("aborted")).toBe(false);
    expect(recovered.state).toBe("quarantined");
  }));
