import { expect, it } from "vitest";
import { atMostEvery } from "./at-most-every.js";

it("is due once in each interval, for each subject by itself", () => {
  let nowMs = 0;
  const isDue = atMostEvery({ monotonicMs: () => nowMs }, 100);
  expect([isDue("a"), isDue("a"), isDue("b"), isDue()]).toEqual([true, false, true, true]);
  nowMs = 99;
  expect(isDue("a")).toBe(false);
  nowMs = 100;
  expect([isDue("a"), isDue("a")]).toEqual([true, false]);
});
