// Lets each seed draw the product's budgets, so that a few small records fill a response or a page.

import { createHash } from "node:crypto";
import { type Budget, withBudgets } from "@millrace/runtime";
import type { SeedOptions, SeedResult, Suite } from "./suite.js";

/** The share of budgets that a seed shrinks. Seeds take these in turn, and seed 1 takes the second. */
const SHRUNK_SHARES = [0, 0.6, 0.1, 0.3];
/** A limit of 1 is filled or exceeded by any record. The others hold a few records. */
const SMALL_BYTES = [1, 300, 2_000];
const SMALL_COUNTS = [1, 2, 3];

/** The draw depends only on the seed and the name, so a new budget does not change the others. */
function drawSmallLimit(seed: number, name: string): number | undefined {
  const [chance = 0, choice = 0] = createHash("sha256").update(`${seed} ${name}`).digest();
  const limits = name.endsWith(".bytes") ? SMALL_BYTES : SMALL_COUNTS;
  const isShrunk = chance / 256 < (SHRUNK_SHARES[seed % SHRUNK_SHARES.length] ?? 0);
  return isShrunk ? limits[choice % limits.length] : undefined;
}

/**
 * A small tier cache holds one block. If that block is a single batch, all readers together get one
 * batch for each round trip, which is less than the applications write. No mirror could catch up.
 */
const starvesReaders = (seed: number, name: string): boolean =>
  name === "tier.cache.bytes" && drawSmallLimit(seed, "backup.block.bytes") === 1;

export function drawLimit(seed: number, { defaultLimit, name }: Budget): number {
  return starvesReaders(seed, name) ? defaultLimit : (drawSmallLimit(seed, name) ?? defaultLimit);
}

/** Returns the suite with drawn budgets. A run reports each small limit that it has used as a fault. */
export function withDrawnBudgets(suite: Suite): Suite {
  const run = async (options: SeedOptions): Promise<SeedResult> => {
    const limits = new Map<Budget, number>();
    const limitOf = (budget: Budget): number => {
      const limit = limits.get(budget) ?? drawLimit(options.seed, budget);
      limits.set(budget, limit);
      return limit;
    };
    const result = await withBudgets(limitOf, () => suite.run(options));
    const shrunk = [...limits].filter(([{ defaultLimit }, limit]) => limit !== defaultLimit);
    const faults = shrunk.map(([{ name }, limit]) => [`budget ${name}=${limit}`, 1] as const);
    return { ...result, faults: new Map([...result.faults, ...faults]) };
  };
  return { ...suite, run };
}
