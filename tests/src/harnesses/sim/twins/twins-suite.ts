// Twin runs: one scenario with and without delays, and with and without a restore or a switch-over.
// No model says what is right. The twins' records, refusals and ids only have to agree.

import { Simulation } from "@millrace/simulation";
import { difference } from "../everything/guarantees.js";
import { loadModules } from "../everything/load-modules.js";
import { withRequestBug } from "../request-bugs.js";
import type { SeedOptions, SeedResult, Suite } from "../suite.js";
import { drawScenario } from "./scenario.js";
import { play, type Variant } from "./twin.js";

/** The others are compared with the first. */
const variants: readonly Variant[] = [
  { isDelayed: false },
  { isDelayed: true },
  { isDelayed: false, move: "restore" },
  { isDelayed: true, move: "restore" },
  { isDelayed: false, move: "switch-over" },
  { isDelayed: true, move: "switch-over" },
];

const nameOf = ({ isDelayed, move }: Variant): string =>
  `the twin ${isDelayed ? "with" : "without"} delays${move === undefined ? "" : `, over a ${move}`}`;

async function runSeed({ log, seed }: SeedOptions): Promise<SeedResult> {
  await loadModules();
  const scenario = drawScenario(new Simulation({ seed }).random);
  const simulations: Simulation[] = [];
  const problems: string[] = [];
  let first: string[] | undefined;
  for (const variant of variants) {
    const simulation = new Simulation({ seed, maxVirtualMs: 600_000, ...(log && { log }) });
    simulations.push(simulation);
    try {
      const lines = await simulation.run(() => play(simulation, scenario, variant));
      log?.(lines.map((line) => `${nameOf(variant)}: ${line}`).join("\n"));
      first ??= lines;
      const found = difference(lines, first);
      if (found !== "") {
        problems.push(`${nameOf(variant)}: ${found}`);
      }
    } catch (error) {
      problems.push(`${nameOf(variant)} fails: ${error}`);
    }
  }
  const countOf = (pattern: RegExp): number => first?.filter((it) => pattern.test(it)).length ?? 0;
  return {
    seed,
    problem: problems.length === 0 ? undefined : problems.join("\n  "),
    counts: [/: stored$/, /: duplicate/, /: refused/].every((pattern) => countOf(pattern) > 0),
    virtualMs: simulations.reduce((sum, { nowMs }) => sum + nowMs, 0),
    eventCount: simulations.reduce((sum, { eventCount }) => sum + eventCount, 0),
    traceHash: simulations.map(({ traceHash }) => traceHash.slice(0, 6)).join(""),
    faults: new Map(scenario.rounds.map(({ change }) => [`change: ${change}`, 1])),
    acknowledged: countOf(/: stored$/),
    read: countOf(/^round \d+: \w+-\d+: /),
  };
}

export const twinsSuite: Suite = withRequestBug("forgets-ids-early", {
  name: "twins",
  unit: "records",
  requiredFaults: [],
  faultsSeenWithin: 100,
  run: runSeed,
});
