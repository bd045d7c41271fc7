import { expect, test } from "vitest";
import { layersOf } from "./layers.js";

test("a table lies beside the stream that joins it", () => {
  const edges = [
    ["orders", "keyed"],
    ["keyed", "sum"],
    ["regions", "sum"],
  ] as const;
  expect(layersOf([], edges)).toEqual([["orders"], ["keyed", "regions"], ["sum"]]);
});

test("a cycle and a box without edges are still shown", () => {
  expect(
    layersOf(
      ["c"],
      [
        ["a", "b"],
        ["b", "a"],
      ],
    )
      .flat()
      .sort(),
  ).toEqual(["a", "b", "c"]);
});
