// The transactions suite: real members and brokers in trouble.

import { Simulation } from "@millrace/simulation";
import type { SeedOptions, SeedResult, Suite } from "../suite.js";
import { clientBugs, clientWith } from "./clients.js";
import { STORM_MS, World } from "./world.js";

/** A seed counts only with at least this many orders in it. */
const COUNT_MIN = 100;
const CALM_MS = 5 * 60_000;

async function runSeed({ bug, log, seed }: SeedOptions): Promise<SeedResult> {
  const simulation = new Simulation({
    seed,
    maxVirtualMs: STORM_MS + CALM_MS,
    ...(log === undefined ? {} : { log }),
  });
  // Each second seed has an operator who interferes.
  const world = new World({ simulation, Client: clientWith(bug, seed % 2 === 0 ? 0 : 0.02) });
  let problem: string | undefined;
  try {
    problem = await simulation.run(() => world.run());
  } catch (error) {
    problem = error instanceof Error ? error.message : String(error);
  }
  return {
    seed,
    problem: problem && `${problem}; ${world.describe()}`,
    counts: world.orders >= COUNT_MIN,
    virtualMs: simulation.nowMs,
    eventCount: simulation.eventCount,
    traceHash: simulation.traceHash,
    faults: new Map<string, number>([...simulation.faultCounts, ...world.host.counts]),
    acknowledged: world.orders,
    read: world.orders,
  };
}

export const transactionsSuite: Suite = {
  name: "transactions",
  unit: "orders",
  bugs: clientBugs,
  plantedSeedsMax: 60,
  requiredFaults: [],
  faultsSeenWithin: 200,
  run: runSeed,
};
