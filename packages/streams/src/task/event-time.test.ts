import { expect, it } from "vitest";
import { combineWatermarks } from "./event-time.js";

const mark = (time: number, isIdle: boolean, atMs = 100_000) => ({ task: 0, time, isIdle, atMs });

it.each([
  ["the slowest active writer decides", [mark(5, false), mark(9, false)], 5, false],
  ["an idle writer holds nothing back", [mark(5, true), mark(9, false)], 9, false],
  ["the newest time counts when all are idle", [mark(5, true), mark(9, true)], 9, true],
  ["an idle writer that fell silent holds back", [mark(5, true, 0), mark(9, false)], 5, false],
])("%s", (_, marks, time, isIdle) => {
  const progress = { time: 0, isIdle: false };
  combineWatermarks(progress, marks, 30_000);
  expect(progress).toEqual({ time, isIdle });
});
