import { expect, it } from "vitest";
import { axisTop } from "./axis.js";

it("ends an axis so that its middle label is exact", () => {
  const tops = [0, 0.3, 1, 3, 5, 150].map((largest) => axisTop(largest, (n) => n.toFixed(0)));
  expect(tops).toEqual([2, 2, 2, 4, 10, 200]);
  expect(axisTop(0.3, (n) => n.toFixed(1))).toBe(0.4);
});
