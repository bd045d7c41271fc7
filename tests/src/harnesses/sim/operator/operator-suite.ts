// The operator suite: a careless operator works on a cluster whose machines never fail.

import { Simulation } from "@millrace/simulation";
import { withRequestBug } from "../request-bugs.js";
import type { SeedOptions, SeedResult, Suite } from "../suite.js";
import { Operator } from "./operator.js";
import { Shell } from "./shell.js";

const VIRTUAL_MS_MAX = 3 * 3_600_000;

async function runSeed({ log, seed }: SeedOptions): Promise<SeedResult> {
  const shells = await Promise.all([Shell.open(), Shell.open()]);
  const simulation = new Simulation({ seed, maxVirtualMs: VIRTUAL_MS_MAX, ...(log && { log }) });
  const operator = new Operator(simulation, shells);
  const problem = await simulation.run(() => operator.work()).then(() => undefined, String);
  const { acknowledgedCount } = operator.shop;
  return {
    seed,
    problem: problem && [problem, ...operator.history].join("\n    "),
    counts: true,
    virtualMs: simulation.nowMs,
    eventCount: simulation.eventCount,
    traceHash: simulation.traceHash,
    faults: operator.counts,
    acknowledged: acknowledgedCount,
    read: acknowledgedCount,
  };
}

export const operatorSuite: Suite = withRequestBug("ignores-the-clusters-retention", {
  name: "operator",
  unit: "records",
  requiredFaults: [
    "joins with forgotten flags",
    "retires a broker",
    "starts on an empty directory",
  ],
  faultsSeenWithin: 20,
  run: runSeed,
});
