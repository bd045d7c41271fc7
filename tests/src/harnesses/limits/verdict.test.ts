import { expect, it } from "vitest";
import { problemsOf } from "./verdict.js";

const small = {
  count: 100,
  heldMb: 6,
  peakMb: 100,
  turnMs: 20,
  turnIn: "fill",
  fillMs: 300,
  listMs: 0,
  healthMs: 60,
  recoveryMs: 900,
  recoveryWallMs: 1_000,
};
const linear = { ...small, count: 1_000, heldMb: 60, fillMs: 3_000, listMs: 90, healthMs: 600 };

it("accepts linear growth, also from a cost that was too small to measure", () => {
  expect(problemsOf(linear, small)).toEqual([]);
});

it("names a cost that grows faster than the items", () => {
  expect(problemsOf({ ...linear, healthMs: 6_000 }, small)).toEqual([
    expect.stringContaining("healthMs"),
  ]);
});

it("names a long turn at any size", () => {
  expect(problemsOf({ ...small, turnMs: 251 }, undefined)).toEqual([
    expect.stringContaining("251 ms"),
  ]);
});
