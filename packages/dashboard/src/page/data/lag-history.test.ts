import { expect, test } from "vitest";
import { LagHistory } from "./lag-history.js";

test("the series has gaps where the page did not look or could not read", () => {
  const history = new LagHistory();
  history.add([{ groupId: "a", lag: 1 }], 0);
  history.add([{ groupId: "a", lag: null }], 25_000);
  history.add([{ groupId: "a", lag: 2 }], 30_000);
  const gap = Number.NaN;
  expect(history.series("a", 30_000).slice(-8)).toEqual([gap, 1, 1, 1, 1, 1, gap, 2]);
});
