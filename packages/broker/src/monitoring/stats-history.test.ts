import { expect, test } from "vitest";
import { NO_POINT, StatsHistory } from "./stats-history.js";

test("costs half a megabyte, however long it runs", () => {
  const history = new StatsHistory(["mean"]);
  const { sizeBytes } = history;
  expect(sizeBytes).toBeLessThan(540_000);
  for (let second = 0; second < 100_000; second++) {
    history.add(second, [second]);
  }
  expect(history.sizeBytes).toBe(sizeBytes);
  expect(history.read(1, 3).series).toEqual([[99_997, 99_998, 99_999]]);
  expect(history.read(1, 1e9).series[0]).toHaveLength(300);
  expect(history.read(60, 1e9).series[0]).toHaveLength(1440);
});

test("tens of seconds and minutes are made of whole ones: means of rates, maxima of latencies", () => {
  const history = new StatsHistory(["mean", "max"]);
  for (let second = 0; second < 125; second++) {
    history.add(second, [second, second]);
  }
  expect(history.read(10, 2)).toEqual({
    series: [
      [105, 115],
      [109, 119],
    ],
    endedSecondsAgo: 5,
  });
  expect(history.read(60, 9).series).toEqual([
    [30, 90],
    [59, 119],
  ]);
});

test("seconds that a busy machine missed are filled, and never points of long ago", () => {
  const history = new StatsHistory(["mean"]);
  history.add(0, [1]);
  history.add(3, [7]);
  expect(history.read(1, 9).series).toEqual([[1, 7, 7, 7]]);
  history.add(5_000, [9]);
  expect(new Set(history.read(1, 300).series[0])).toEqual(new Set([9]));
  expect(history.read(10, 360).series[0]?.[0]).toBe(NO_POINT);
});
