import { expect, it } from "vitest";
import { isRoundDue } from "./round-due.js";

const HOUR = 3_600_000;

/** The last round began at 0 on the monotonic clock, and completed at 10 hours on the other. */
function isDueAt(afterMs: number, rounds = {}, last = {}) {
  const clock = { monotonicMs: () => Math.abs(afterMs), nowMs: () => 10 * HOUR + afterMs };
  return isRoundDue(
    { completeMs: 10 * HOUR, problem: null, requested: 1, served: 1, ...rounds },
    { atMs: 0, requested: 1, isRecorded: true, ...last },
    { clock, intervalMs: HOUR },
  );
}

it("begins the first round at once, and the next after the interval", () => {
  expect(isDueAt(0, { completeMs: -1 })).toBe(true);
  expect([isDueAt(HOUR - 1), isDueAt(HOUR)]).toEqual([false, true]);
});

it("does not wait for a clock that was set back", () => {
  expect(isDueAt(-2 * HOUR)).toBe(true);
});

it("serves a new request at once, even after a failure", () => {
  expect(isDueAt(0, { requested: 2, problem: "full" })).toBe(true);
});

it.each([
  ["an incomplete round", { problem: "full" }, {}],
  ["a round without a recorded outcome", {}, { isRecorded: false }],
  ["the round of an unserved request", { served: 0 }, {}],
])("repeats %s after half a minute", (_name, rounds, last) => {
  expect([isDueAt(29_999, rounds, last), isDueAt(30_000, rounds, last)]).toEqual([false, true]);
});
