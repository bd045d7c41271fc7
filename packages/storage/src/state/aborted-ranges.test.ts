import { expect, it } from "vitest";
import { AbortedRanges } from "./aborted-ranges.js";

it("has both ends of a producer's ranges, and no offset between them", () => {
  const ranges = new AbortedRanges([
    [7, 1, 2],
    [8, 3, 4],
    [7, 5, 5],
  ]);
  expect([0, 1, 2, 3, 4, 5, 6].filter((offset) => ranges.has(7, offset))).toEqual([1, 2, 5]);
  expect(ranges.has(9, 1)).toBe(false);
});
