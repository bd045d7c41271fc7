import { expect, it } from "vitest";
import { appendBatches, BATCH_BYTES, segmentPath, withLog } from "../testdata/log-scene.js";

const topic = { "index.interval.bytes": "0" };
const readAt = async (log, offset) =>
  await log.read({ offset, maxBytes: 1, endOffset: log.logEndOffset, minOneBatch: true });

it("serves no batch whose offset differs from its index entry", () =>
  withLog({ topic }, async ({ disk, log }) => {
    await appendBatches(log, 5);
    disk.flipBit(segmentPath(0), 8 * (2 * BATCH_BYTES + 6));
    await expect(readAt(log, 2)).rejects.toMatchObject({ code: "CORRUPT_MESSAGE" });
    expect(log.damage).toContain("it ends at offset 258, not at 2");
    expect(await readAt(log, 3)).toMatchObject({ nextOffset: 4 });
  }));

it("quarantines a log although it cannot store that", () =>
  withLog({}, async ({ disk, log, logged }) => {
    await appendBatches(log, 2);
    disk.flipBit(segmentPath(0), 8 * (BATCH_BYTES - 1));
    disk.setCapacity(disk.usedBytes);
    await expect(readAt(log, 0)).rejects.toMatchObject({ code: "CORRUPT_MESSAGE" });
    expect(log.state).toBe("quarantined");
    expect(logged).toContain("the quarantine ends with the next start");
  }));

it("serves a batch whose write ended after the damage was mapped", () =>
  withLog({ storage: { synchronousBytesMax: 0 } }, async ({ disk, log }) => {
    await appendBatches(log, 2);
    disk.flipBit(segmentPath(0), 8 * (BATCH_BYTES - 1));
    disk.impair({ kind: "write", delayMs: 500 });
    const late = appendBatches(log, 1);
    await expect(readAt(log, 0)).rejects.toMatchObject({ code: "CORRUPT_MESSAGE" });
    await late;
    expect(await readAt(log, 2)).toMatchObject({ nextOffset: 3 });
  }));

it("refuses a read in a lost segment, and serves the next one", () =>
  withLog({}, async ({ disk, log, manager, restart }) => {
    for (let count = 0; count < 3; count++) {
      await appendBatches(log, 2);
      await log.rollSegment();
    }
    await manager.close();
    disk.loseFile(segmentPath(2));
    const recovered = await restart();
    await expect(readAt(recovered, 2)).rejects.toMatchObject({ code: "PARTITION_QUARANTINED" });
    expect(await readAt(recovered, 4)).toMatchObject({ nextOffset: 5 });
  }));
