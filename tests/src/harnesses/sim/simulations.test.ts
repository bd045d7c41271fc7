// One seed of each suite. The full run plays new seeds, and the weekly run plants every bug.

import { expect, it } from "vitest";
import { seedCounts } from "../../../../scripts/ci/steps.js";
import { keptSeeds } from "./kept-seeds.js";
import { suites } from "./suites.js";

/** Enough happens in most seeds. A seed in which hardly anything does proves nothing. */
const SEEDS_MAX = 5;

it.each(suites)("the suite $name keeps every promise", { timeout: 300_000 }, async (suite) => {
  let counts = false;
  for (let seed = 1; seed <= SEEDS_MAX && !counts; seed++) {
    const result = await suite.run({ seed });
    const replay = `npm run verify -- sim --suite ${suite.name} --seed ${seed}`;
    expect(result.problem, replay).toBeUndefined();
    counts = result.counts;
  }
  expect(counts).toBe(true);
});

it("has a planted bug, and steps in the full run, for each suite", () => {
  expect(suites.filter(({ bugs }) => bugs.length === 0)).toEqual([]);
  expect(new Set(Object.keys(seedCounts))).toEqual(new Set(suites.map(({ name }) => name)));
  expect(Object.keys(keptSeeds).filter((name) => !(name in seedCounts))).toEqual([]);
});
