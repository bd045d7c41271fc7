// The transaction-rules suite: the pure coordinator, with clients and partitions that are as simple as the protocol allows.

import { ModelWorld, plantedBugs } from "@millrace/models/transactions";
import type { SeedOptions, SeedResult, Suite } from "../suite.js";

/** For each seed. A schedule is short, so that a problem has a short story. */
const SCHEDULES = 20;

const nameOf = (text: string): string => text.replaceAll(" ", "-");
const bugs = new Map(Object.entries(plantedBugs).map(([text, bug]) => [nameOf(text), bug]));

async function runSeed({ bug, seed }: SeedOptions): Promise<SeedResult> {
  let problem: string | undefined;
  let count = 0;
  for (let index = 0; index < SCHEDULES && problem === undefined; index++) {
    const world = new ModelWorld(seed * SCHEDULES + index, bugs.get(bug ?? ""));
    const found = await world.run();
    problem = found && `schedule ${index}: ${found}`;
    count += world.count;
  }
  return {
    seed,
    problem,
    counts: count >= SCHEDULES,
    virtualMs: 0,
    eventCount: count,
    traceHash: String(count),
    faults: new Map(),
    acknowledged: count,
    read: 0,
  };
}

export const transactionRulesSuite: Suite = {
  name: "transaction-rules",
  unit: "transactions",
  bugs: [...bugs.keys()],
  plantedSeedsMax: 60,
  requiredFaults: [],
  faultsSeenWithin: 0,
  run: runSeed,
};
