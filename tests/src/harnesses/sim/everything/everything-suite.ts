// The suite with everything on: all features run together on two clusters and a store, while faults
// and an operator's steps follow each other.

import { Simulation } from "@millrace/simulation";
import type { SeedOptions, SeedResult, Suite } from "../suite.js";
import { refillBroker, setDiskBack, upgrade, wipeDisk } from "./cluster-steps.js";
import { loadModules } from "./load-modules.js";
import {
  drawFullPlan,
  drawShortPlan,
  PLANTED_SEEDS_MAX,
  type Plan,
  type StepName,
} from "./plan.js";
import { bugs } from "./planted-bugs.js";
import { secondRegion, wrongClock } from "./region-steps.js";
import { promote, promoteConsistently, promoteNow, restore } from "./switch-steps.js";
import { addPartition, drill, recreate, restoreTopic, trim } from "./topic-steps.js";
import { World } from "./world.js";

const steps: Readonly<Record<StepName, (world: World) => Promise<void>>> = {
  promote,
  "promote --now": promoteNow,
  "promote --now --consistent": promoteConsistently,
  restore,
  "add a partition": addPartition,
  trim,
  recreate,
  drill,
  "topics restore": restoreTopic,
  "wipe a disk": wipeDisk,
  "refill a broker": refillBroker,
  upgrade,
  "a wrong clock": wrongClock,
  "a second region": secondRegion,
};

/** Beside their storms, these steps crash a broker for longer than a lock lasts, or change a clock. */
const stepsWithFaults: ReadonlySet<StepName> = new Set([
  "recreate",
  "drill",
  "topics restore",
  "wipe a disk",
  "a wrong clock",
]);

async function runSeed(
  { bug, log, seed }: SeedOptions,
  drawPlan: (simulation: Simulation) => Plan,
): Promise<SeedResult> {
  await loadModules();
  const simulation = new Simulation({ seed, maxVirtualMs: 900_000, ...(log && { log }) });
  const plan = drawPlan(simulation);
  const world = new World({ simulation, log }, plan, bugs[bug ?? ""] ?? {});
  let phase = "start";
  const enter = (name: string): void => {
    phase = name;
    world.storms.count(`step: ${name}`);
    log?.(`             step: ${name}, at ${Math.round(simulation.nowMs)} ms`);
  };
  const main = async (): Promise<void> => {
    await world.start();
    await simulation.sleep(2_000);
    for (const name of plan.steps) {
      enter(name);
      const noteEnd = stepsWithFaults.has(name) ? world.storms.onFaults() : undefined;
      await steps[name](world);
      noteEnd?.();
      await world.clusters.verifyBackups();
    }
    enter("final checks");
    await world.finish();
    const isAlone = world.clusters.active.machines.length === 1;
    if (plan.size === "full" && isAlone && seed % 3 === 2) {
      enter("set a disk back");
      await setDiskBack(world);
    }
  };
  const problem = await simulation.run(main).then(
    () => undefined,
    (error: unknown) => {
      const message = error instanceof Error ? error.message : String(error);
      return `${phase}: ${message}\n  at ${Math.round(simulation.nowMs)} ms of ${JSON.stringify(plan)}`;
    },
  );
  const acknowledged = world.checker.ledger.acknowledgedCount;
  return {
    seed,
    problem,
    counts: acknowledged >= 50,
    virtualMs: simulation.nowMs,
    eventCount: simulation.eventCount,
    traceHash: simulation.traceHash,
    faults: new Map([...simulation.faultCounts, ...world.storms.counts]),
    acknowledged,
    read: world.checker.histories.reduce((sum, it) => sum + it.readCount, 0),
  };
}

export const everythingSuite: Suite = {
  name: "everything",
  unit: "records",
  bugs: Object.keys(bugs),
  plantedSeedsMax: PLANTED_SEEDS_MAX,
  rareBugs: {
    "returns-a-topic-id": 26,
    "cuts-each-broker-at-its-own-moment": 25,
    "gives-back-used-permits": 25,
    "leaves-no-gap-in-schema-ids": 26,
    "promotes-without-draining": 28,
    "leaves-transactions-open": 4,
    "forgets-the-aborted-transactions": 4,
    "cuts-without-saving": 26,
    "follows-without-cutting": 10,
    "trusts-the-source": 26,
  },
  requiredFaults: [],
  faultsSeenWithin: 100,
  run: (options) => runSeed(options, drawFullPlan),
};

export const shortEverythingSuite: Suite = {
  name: "everything-short",
  unit: "records",
  bugs: ["starts-a-run-twice"],
  plantedSeedsMax: 10,
  requiredFaults: [],
  faultsSeenWithin: 100,
  run: (options) => runSeed(options, drawShortPlan),
};
