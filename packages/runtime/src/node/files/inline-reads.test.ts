import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, it } from "vitest";
import { InlineReads } from "./inline-reads.js";

it("leaves reads to the pool for a while after they have waited for the disk", () => {
  let nowMs = 0;
  const reads = new InlineReads(() => nowMs);
  const slow = () => {
    nowMs += 5;
    return 1;
  };
  expect([1, 2, 3].map(() => reads.attempt(1, slow))).toEqual([1, 1, undefined]);
  nowMs += 500;
  expect(reads.attempt(1, slow)).toBe(1);
});

it("bounds the size of a read, and their number in one turn", async () => {
  const reads = new InlineReads(() => 0);
  expect(reads.attempt(1_000_000, () => 1)).toBeUndefined();
  expect(Array.from({ length: 200 }, () => reads.attempt(1, () => 1)).filter(Boolean)).toHaveLength(
    128,
  );
  await nextTurn();
  expect(reads.attempt(1, () => 1)).toBe(1);
});
