import { expect, test } from "vitest";
import { layersOf, routesOf } from "./layers.js";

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

test("an edge that skips a row has a place of its own there", () => {
  const { paths, rows } = routesOf(
    [],
    [
      ["a", "b"],
      ["b", "c"],
      ["a", "c"],
    ],
  );
  expect(rows).toEqual([["a"], ["b", "lane 2 0"], ["c"]]);
  expect(paths[2]).toEqual(["a", "lane 2 0", "c"]);
});
