import { expect, it } from "vitest";
import { Leadership } from "./leadership.js";

it("has caught up once its high watermark covers the log with which it began", () => {
  const partition = {
    replicas: [1],
    isr: [1],
    eligibleLeaderReplicas: [],
    leaderEpoch: 2,
    partitionEpoch: 2,
  };
  const start = { startOffset: 10, highWatermark: 7, minInsyncReplicas: 1 };
  const leadership = new Leadership({ nodeId: 1, partition, ...start });
  leadership.ownLog({ flushedOffset: 9, endOffset: 10 });
  expect([leadership.highWatermark, leadership.isCaughtUp]).toEqual([9, false]);
  leadership.ownLog({ flushedOffset: 10, endOffset: 10 });
  expect([leadership.highWatermark, leadership.isCaughtUp]).toEqual([10, true]);
});
