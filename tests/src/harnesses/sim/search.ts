// The search: runs seeds that have never run before, for a given time.

import { randomInt } from "node:crypto";
import type { RunSeed } from "./seed-runners.js";
import type { SeedResult, Suite } from "./suite.js";

/** The fixed runs use the seeds below this one. */
const FIRST_SEED = 100_000;
const SEED_END = 100_000_000;

interface Share {
  readonly suite: Suite;
  spentMs: number;
  seeds: number;
  failures: number;
}

export class Search {
  /** How often each kind of fault has happened. */
  readonly faults = new Map<string, number>();
  readonly #shares: readonly Share[];
  readonly #endMs: number;

  constructor(suites: readonly Suite[], minutes: number) {
    // The random start makes a short search begin with other suites each time.
    this.#shares = suites.map((suite) => ({
      suite,
      spentMs: Math.random(),
      seeds: 0,
      failures: 0,
    }));
    this.#endMs = performance.now() + minutes * 60_000;
  }

  get totals(): { readonly suite: string; readonly seeds: number; readonly failures: number }[] {
    return this.#shares.map(({ failures, seeds, suite }) => ({
      suite: suite.name,
      seeds,
      failures,
    }));
  }

  /** Runs seeds until the time is over. Each suite gets the same time, so cheap ones get more seeds. */
  async work(run: RunSeed, onFailure: (suite: Suite, result: SeedResult) => void): Promise<void> {
    while (performance.now() < this.#endMs) {
      const share = this.#shares.reduce((one, other) =>
        one.spentMs <= other.spentMs ? one : other,
      );
      const startMs = performance.now();
      const result = await run(share.suite, randomInt(FIRST_SEED, SEED_END));
      share.spentMs += performance.now() - startMs;
      share.seeds++;
      for (const [kind, count] of result.faults) {
        this.faults.set(kind, (this.faults.get(kind) ?? 0) + count);
      }
      if (result.problem !== undefined) {
        share.failures++;
        onFailure(share.suite, result);
      }
    }
  }
}
