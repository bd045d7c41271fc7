import { Prng } from "@millrace/runtime/sim";
import { expect, it } from "vitest";
import { LIVE_MEMORY } from "./figures.js";
import { verdictOn } from "./verdict.js";

/** Fifty minutes of a broker's memory, with 4 MB of noise. */
function readings(seed, perHour) {
  const random = Prng.fromSeed(seed);
  return Array.from({ length: 50 }, (_, minute) => ({
    atMs: minute * 60_000,
    value: 150 + 4 * random.float() + (perHour * minute) / 60,
  }));
}

it.each([
  [0, undefined],
  [10, "GROWS"],
  [-10, "COULD HIDE A LEAK"],
])("judges a slope of %d MB an hour as %s", (perHour, problem) => {
  for (let seed = 1; seed <= 50; seed++) {
    expect(verdictOn(readings(seed, perHour), LIVE_MEMORY).problem).toBe(problem);
  }
});

it("names the smallest leak that would have failed", () => {
  const { smallestLeak } = verdictOn(readings(1, 0), LIVE_MEMORY);
  const problems = [-0.01, 0.01].map(
    (more) => verdictOn(readings(1, smallestLeak + more), LIVE_MEMORY).problem,
  );
  expect(problems).toEqual([undefined, "GROWS"]);
});

it("fails a figure without readings, and one above its ceiling", () => {
  expect(verdictOn([], LIVE_MEMORY).problem).toBe("NOT READ");
  expect(verdictOn(readings(1, 0), { ceiling: 100 }).problem).toBe("TOO HIGH");
});
