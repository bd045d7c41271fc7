import { emptyImage } from "@millrace/controller";
import { expect, it } from "vitest";
import { diskWatch } from "./own-disk.js";

const MB = 1e6;

async function watched(capacityBytes: number, freeBytes: number) {
  const image = emptyImage();
  for (const nodeId of [0, 1]) {
    image.brokers.set(nodeId, { nodeId, brokerEpoch: 1 });
  }
  const received = { totalBytes: 0, waitingCount: 1, isPaused: false };
  const seen = { isTight: false, isStalled: false };
  const stalls = { blocked: () => Object.assign(seen, { isStalled: true }), resolved() {} };
  const submit = (_name, { isTight }) => Object.assign(seen, { isTight });
  await diskWatch({
    nodeId: 1,
    controller: { controllerId: 0, image, submit },
    figures: { platform: { diskCapacityBytes: capacityBytes } },
    logs: { path: "/data" },
    partitions: { moves: { received } },
    runtime: { stalls, fileSystem: { availableBytes: () => freeBytes } },
  }).run();
  return [seen.isTight, received.isPaused, seen.isStalled];
}

it("reports a tight disk, and pauses moves only when little space is left", async () => {
  expect(await watched(200 * MB, 100 * MB)).toEqual([false, false, false]);
  expect(await watched(200 * MB, 20 * MB)).toEqual([true, false, false]);
  expect(await watched(200 * MB, 8 * MB)).toEqual([true, true, true]);
  expect(await watched(1e6 * MB, 40_000 * MB)).toEqual([true, false, false]);
});

it("looks at the disk more often while a move brings records", async () => {
  const received = { totalBytes: 0 };
  const task = diskWatch({
    controller: { image: emptyImage() },
    partitions: { moves: { received } },
  });
  const idleMs = task.intervalMs;
  received.totalBytes = MB;
  await task.run();
  expect(task.intervalMs).toBeLessThan(idleMs);
  await task.run();
  expect(task.intervalMs).toBe(idleMs);
});
