// Seeds of the cluster suite whose storm leaves a broker's clock behind for longer than the calm lasts.

import { expect, it } from "vitest";
import { runClusterSeed } from "./cluster/cluster-seed.js";

it.each([
  { seed: 18, clocks: "one clock is an hour behind" },
  { seed: 83113150, clocks: "no two clocks agree" },
])(
  "the compacted topic loses its tombstones when $clocks",
  { timeout: 120_000 },
  async ({ seed }) => {
    const { faults, problem } = await runClusterSeed({ seed });
    expect(problem).toBeUndefined();
    expect(faults.get("slow clock corrected")).toBe(1);
  },
);
