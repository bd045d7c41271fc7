import { expect, it } from "vitest";
import { isWarm } from "./warm-up.js";

it.each([
  ["too short", [100, 100], false],
  ["flat", [100, 101, 99], true],
  ["rising", [50, 80, 100, 120], false],
  ["rising, with a dip at its end", [50, 80, 120, 100], false],
  ["flat after a rise", [50, 80, 120, 118, 121], true],
  ["rising without end", Array.from({ length: 15 }, (_, index) => 2 ** index), true],
])("judges a curve that is %s", (_, rates, expected) => {
  expect(isWarm(rates, 30)).toBe(expected);
});
