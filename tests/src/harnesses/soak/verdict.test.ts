import { Prng } from "@millrace/simulation";
import { expect, it } from "vitest";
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
])("judges a slope of %d MB an hour as %s", (perHour, problem) => {
  for (let seed = 1; seed <= 50; seed++) {
    expect(verdictOn(readings(seed, perHour), { perHour: 5 }).problem).toBe(problem);
  }
});

it("fails a figure without readings, and one above its ceiling", () => {
  expect(verdictOn([], { perHour: 5 }).problem).toBe("NOT READ");
  expect(verdictOn(readings(1, 0), { ceiling: 100 }).problem).toBe("TOO HIGH");
});
