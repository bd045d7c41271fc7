import { joined } from "@millrace/runtime";
import { expect, it } from "vitest";
import { batchOf, createLog } from "../testdata/harness.js";
import { appendBatches, BATCH_BYTES, withLog } from "../testdata/log-scene.js";

const leader = { leaderEpoch: 0 };
const plain = () => batchOf({ values: ["value"] });
const sequenced = (...sequences) =>
  joined(
    sequences.map((baseSequence) => batchOf({ values: ["value"], producerId: 7, baseSequence })),
  );

it.each([
  ["a batch that is cut short", plain().slice(0, -1), "CORRUPT_MESSAGE"],
  ["no batch", new Uint8Array(0), "INVALID_RECORD"],
  ["one byte too many", batchOf({ values: ["value!"] }), "MESSAGE_TOO_LARGE"],
  ["a time far ahead", batchOf({ values: ["value"], timestamp: 2 ** 50 }), "INVALID_TIMESTAMP"],
  ["a gap between two batches", sequenced(1, 3), "OUT_OF_ORDER_SEQUENCE_NUMBER"],
  ["a retry beside a new batch", sequenced(1, 0), "INVALID_RECORD"],
])("refuses %s, and changes nothing", (_, bytes, error) => {
  const topic = { "max.message.bytes": `${BATCH_BYTES}`, "message.timestamp.after.max.ms": "1000" };
  return withLog({ topic }, ({ log }) => {
    log.append(sequenced(0), leader);
    expect(log.append(bytes, leader)).toMatchObject({ error });
    expect(log.append(sequenced(1, 2), leader)).toMatchObject({ baseOffset: 1, lastOffset: 2 });
  });
});

it("refuses an append of an earlier leader", () =>
  withLog({}, ({ log }) => {
    log.append(plain(), { leaderEpoch: 1 });
    expect(log.append(plain(), leader)).toMatchObject({ error: "FENCED_LEADER_EPOCH" });
  }));

it("takes a batch that is larger than the queue, but only while nothing else waits", () =>
  withLog({ storage: { queuedBytesMax: 1 } }, async ({ log }) => {
    expect(log.append(plain(), leader)).toMatchObject({ baseOffset: 0 });
    expect(log.append(plain(), leader)).toMatchObject({ error: "BROKER_OVERLOADED" });
    await log.whenFlushed(0);
    expect(log.append(plain(), leader)).toMatchObject({ baseOffset: 1 });
  }));

it("refuses to wait for an offset that was not appended", () =>
  withLog({}, async ({ log }) => {
    await expect(log.whenFlushed(0)).rejects.toMatchObject({ code: "OFFSET_OUT_OF_RANGE" });
  }));

it("refuses appends and waits once it is closed, and leaves the disk alone", () =>
  withLog({ topic: { "retention.ms": "1" } }, async ({ disk, log, manager }) => {
    await appendBatches(log, 1);
    await manager.close();
    const { operationCount } = disk;
    expect(log.append(plain(), leader)).toMatchObject({ error: "KAFKA_STORAGE_ERROR" });
    await expect(log.whenFlushed(1)).rejects.toThrow("the log is closed");
    await expect(createLog(manager, {}, 1)).rejects.toThrow("the storage is closed");
    await log.storeHints();
    expect(await log.applyRetention(5_000)).toBe(0);
    expect(disk.operationCount).toBe(operationCount);
  }));
