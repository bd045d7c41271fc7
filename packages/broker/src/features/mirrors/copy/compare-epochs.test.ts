import { expect, it } from "vitest";
import { compareEpochs } from "./compare-epochs.js";

it.each([
  { log: "has the epoch up to the copy's end", epoch: 2, endOffset: 3, expected: 4 },
  { log: "has lost the epoch's end", epoch: 2, endOffset: 2, expected: 2 },
  { log: "has other records of an earlier epoch", epoch: 0, endOffset: 3, expected: 2 },
])(
  "leaves a copy compared in epoch $expected if the source's log $log",
  async ({ endOffset, epoch, expected }) => {
    const copy = {
      comparedEpoch: 2,
      lastBatchEpoch: 2,
      partition: { partition: 0, log: { logEndOffset: 3 } },
      route: { leaderId: 1, leaderEpoch: 4, topicId: "orders" },
    };
    const result = { errorCode: 0, divergingEpoch: epoch, divergingEndOffset: endOffset };
    await compareEpochs([copy], async () => ({
      partitions: [{ topicId: "orders", partition: 0, ...result }],
    }));
    expect(copy.comparedEpoch).toBe(expected);
  },
);
