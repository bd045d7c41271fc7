import { expect, it, vi } from "vitest";
import { PartitionLog } from "./partition-log.js";

const cause = new Error("EIO");
const storageError = expect.objectContaining({ code: "KAFKA_STORAGE_ERROR", cause });

/** Fails the wait for a log's uncommitted records, and returns what the coordinator hears. */
async function failWith(logChange) {
  const log = { state: "online", logEndOffset: 5, flushedOffset: 5 };
  const awaitDurability = vi.fn();
  const partition = { log, isLeading: true, leaderEpoch: 0, highWatermark: 3, awaitDurability };
  const events = { onLost: vi.fn(), onTakenBack: vi.fn() };
  const partitionLog = new PartitionLog(partition);
  partitionLog.subscribe(events);
  await partitionLog.whenFlushed();
  Object.assign(log, logChange);
  const waiter = awaitDurability.mock.lastCall.at(-1);
  waiter.failed(cause);
  return { lost: events.onLost.mock.calls, takenBack: events.onTakenBack.mock.calls };
}

it("ends the coordinator of a log that goes offline", async () => {
  expect(await failWith({ state: "offline" })).toEqual({ lost: [[storageError]], takenBack: [] });
});

it("keeps the coordinator of a log that only rolls records back", async () => {
  expect(await failWith({ logEndOffset: 3 })).toEqual({ lost: [], takenBack: [[3, storageError]] });
});
