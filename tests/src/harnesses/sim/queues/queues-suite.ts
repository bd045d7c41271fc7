// The queues suite: queue workers and delayed records, while workers, leaders and coordinators
// fail.

import { Simulation } from "@millrace/simulation";
import type { SeedOptions, SeedResult, Suite } from "../suite.js";
import { witnessBugs } from "./witness.js";
import { STORM_MS, World } from "./world.js";

/** A seed counts only with at least this many jobs, and as many delayed records. */
const COUNT_MIN = 100;
const CALM_MS = 5 * 60_000;

async function runSeed({ bug, log, seed }: SeedOptions): Promise<SeedResult> {
  const simulation = new Simulation({
    seed,
    maxVirtualMs: STORM_MS + CALM_MS,
    ...(log && { log }),
  });
  const world = new World(simulation, bug);
  const problem = await simulation.run(() => world.run()).catch((error: unknown) => String(error));
  const { jobCount, reminderCount } = world;
  return {
    seed,
    problem: problem && `${problem}; ${world.describe()}`,
    counts: Math.min(jobCount, reminderCount) >= COUNT_MIN,
    virtualMs: simulation.nowMs,
    eventCount: simulation.eventCount,
    traceHash: simulation.traceHash,
    faults: new Map<string, number>([...simulation.faultCounts, ...world.host.counts]),
    acknowledged: jobCount + reminderCount,
    read: jobCount + reminderCount,
  };
}

export const queuesSuite: Suite = {
  name: "queues",
  unit: "jobs and delayed records",
  bugs: witnessBugs,
  plantedSeedsMax: 20,
  requiredFaults: ["kill", "clock jump"],
  faultsSeenWithin: 50,
  run: runSeed,
};
