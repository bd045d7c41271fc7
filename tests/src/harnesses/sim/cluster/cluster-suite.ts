// The cluster suite: several brokers with all that clients do, seed by seed.

import type { Suite } from "../suite.js";
import { runClusterSeed } from "./cluster-seed.js";
import { clusterBugs } from "./planted-bugs.js";

export const clusterSuite: Suite = {
  name: "cluster",
  unit: "records",
  bugs: clusterBugs,
  plantedSeedsMax: 60,
  rareBugs: {
    "forgets-a-batch-that-does-not-fit": 5,
    "shows-what-only-the-leader-has": 38,
  },
  requiredFaults: [],
  faultsSeenWithin: 200,
  run: runClusterSeed,
};
