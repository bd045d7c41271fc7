// npm run verify -- sim
//
// Runs seeds of a suite and prints what they saw. A failure prints its seed and the command that replays it.

import { commandLine, commandOptions, refuse } from "../../support/command/options.js";
import { keptSeeds } from "./kept-seeds.js";
import { Search } from "./search.js";
import { inThisThread, onThreads, type RunSeed } from "./seed-runners.js";
import type { SeedResult, Suite } from "./suite.js";
import { suites } from "./suites.js";
import { printFaults, Tally } from "./tally.js";

/** One in so many runs twice: the same seed must give the same run, to the event. */
const DOUBLED_ONE_IN = 100;
const LINE_EVERY_MS = 5_000;

const about = "The real code in simulated time: rare orders of events, drawn from seeds.";
const values = commandOptions("sim", about, {
  suite: {
    kind: "list",
    of: suites.map(({ name }) => name),
    help: "by default broker, and with --minutes all of",
  },
  minutes: { kind: "amount", help: "searches for this long, with seeds that it draws" },
  seeds: { kind: "count", default: 100, help: "how many runs, each with the next seed" },
  from: { kind: "whole", default: 1, help: "the first of these seeds" },
  kept: { kind: "flag", help: "only the seeds that have once found a fault" },
  seed: { kind: "whole", help: "only this one" },
  trace: { kind: "flag", help: "with --seed: prints every event" },
  bug: { kind: "text", help: "with --seed: plants this bug" },
  planted: { kind: "flag", help: "plants each bug of the suite: all must be caught" },
  jobs: { kind: "count", default: 1, help: "threads" },
  json: { kind: "flag", help: "prints the result as JSON" },
});

function printFailure(suite: Suite, result: SeedResult, bug?: string): void {
  say(`seed ${result.seed} FAILED: ${result.problem}`);
  say(`  replay: ${commandLine("sim", { suite: suite.name, seed: result.seed, bug })}`);
}

/** With --json only one object goes to the standard output. */
function say(text: string): void {
  if (values.json) {
    console.error(text);
  } else {
    console.log(text);
  }
}

async function runSeeds(suite: Suite, first: number, count: number): Promise<number> {
  const tally = new Tally(suite);
  let lastLineAt = performance.now();
  const play = async (run: RunSeed, seed: number): Promise<void> => {
    const result = await run(suite, seed);
    tally.add(result);
    if (result.problem !== undefined) {
      printFailure(suite, result);
    }
    if (seed % DOUBLED_ONE_IN === 1) {
      compareRuns(result, await run(suite, seed), tally);
    }
    if (performance.now() - lastLineAt > LINE_EVERY_MS) {
      lastLineAt = performance.now();
      say(tally.line(count));
    }
  };
  let next = first;
  const work = async (run: RunSeed): Promise<void> => {
    while (next < first + count) {
      await play(run, next++);
    }
  };
  const jobs = Math.min(count, values.jobs);
  await (jobs === 1 ? work(inThisThread) : onThreads(jobs, work));
  if (values.json) {
    console.log(JSON.stringify(tally.summary()));
  } else {
    console.log("faults seen:");
    printFaults(tally.faults);
    console.log(tally.line(count));
  }
  for (const kind of tally.neverSeen) {
    say(`never seen: ${kind}`);
  }
  if (tally.provesTooLittle) {
    say("too little happened in these seeds to prove anything");
  }
  return tally.failed.length + tally.neverSeen.length === 0 && !tally.provesTooLittle ? 0 : 1;
}

async function runSearch(chosen: readonly Suite[], minutes: number): Promise<number> {
  const other = process.argv.find((word) => /^--(bug|from|kept|planted|seeds?|trace)\b/.test(word));
  if (other !== undefined) {
    refuse(`--minutes draws its own seeds, so it does not go with ${other}`);
  }
  const search = new Search(chosen, minutes);
  await onThreads(values.jobs, (run) => search.work(run, printFailure));
  const { faults, totals } = search;
  if (values.json) {
    console.log(JSON.stringify({ suites: totals, faults: Object.fromEntries(faults) }));
  }
  for (const { failures, seeds, suite } of totals) {
    say(`${suite}: ${seeds} seeds, ${failures} failed`);
  }
  return totals.some(({ failures }) => failures > 0) ? 1 : 0;
}

function compareRuns(first: SeedResult, again: SeedResult, tally: Tally): void {
  if (again.traceHash !== first.traceHash) {
    say(`seed ${first.seed} is not deterministic: ${first.traceHash}, then ${again.traceHash}`);
    tally.failed.push(again);
  }
}

async function runOne(suite: Suite, seed: number, bug: string | undefined): Promise<number> {
  const log = values.trace ? (line: string): void => console.log(line) : undefined;
  const result = await suite.run({ seed, bug, log });
  const again = await suite.run({ seed, bug });
  const isSame = again.traceHash === result.traceHash;
  console.log(
    `seed ${seed}: ${result.acknowledged} acknowledged, ${result.read} read, ${(result.virtualMs / 1000).toFixed(1)} virtual s, ` +
      `${result.eventCount} events, trace ${result.traceHash}${isSame ? " (again the same)" : `, then ${again.traceHash}: NOT DETERMINISTIC`}` +
      `${result.counts ? "" : " (does not count: too little happened)"}`,
  );
  printFaults(result.faults);
  if (result.problem !== undefined) {
    printFailure(suite, result, bug);
  }
  return result.problem === undefined && isSame ? 0 : 1;
}

async function runKept(suite: Suite): Promise<number> {
  const seeds = keptSeeds[suite.name] ?? [];
  let failedCount = 0;
  for (const seed of seeds) {
    const result = await suite.run({ seed });
    if (result.problem !== undefined) {
      failedCount++;
      printFailure(suite, result);
    }
  }
  say(`${suite.name}: ${seeds.length} kept seeds, ${failedCount} failed`);
  return failedCount === 0 ? 0 : 1;
}

/** Every planted bug must be caught; and the same seed without it must pass. */
async function runPlanted(suite: Suite): Promise<number> {
  let missed = 0;
  const cleanRuns = new Map<number, SeedResult>();
  for (const bug of suite.bugs) {
    const caught = await firstCaught(suite, bug);
    if (caught === undefined) {
      missed++;
      console.log(`${bug}: NOT caught in ${suite.plantedSeedsMax} seeds`);
      continue;
    }
    const clean = cleanRuns.get(caught.seed) ?? (await suite.run({ seed: caught.seed }));
    cleanRuns.set(caught.seed, clean);
    const note =
      clean.problem === undefined
        ? "without it the seed passes"
        : "but the seed fails without it, too";
    missed += clean.problem === undefined ? 0 : 1;
    console.log(
      `${bug}: caught by seed ${caught.seed} (${caught.problem?.split("\n")[0]}); ${note}`,
    );
  }
  return missed === 0 ? 0 : 1;
}

async function firstCaught(suite: Suite, bug: string): Promise<SeedResult | undefined> {
  const { plantedSeedsMax, rareBugs } = suite;
  const first = rareBugs?.[bug] ?? 1;
  for (let tried = 0; tried < plantedSeedsMax; tried++) {
    // A pinned seed may lie beyond the range that is searched.
    const seed = tried === 0 ? first : ((first - 1 + tried) % plantedSeedsMax) + 1;
    const result = await suite.run({ seed, bug });
    if (result.problem !== undefined) {
      return result;
    }
  }
  return undefined;
}

async function main(suite: Suite): Promise<number> {
  const { bug } = values;
  if (bug !== undefined && !suite.bugs.includes(bug)) {
    refuse(`--bug is one of ${suite.bugs.join(", ")}`);
  }
  if (bug !== undefined && values.seed === undefined) {
    refuse("--bug goes with --seed; --planted looks for the seeds that catch them all");
  }
  if (values.planted) {
    return await runPlanted(suite);
  }
  if (values.kept) {
    return await runKept(suite);
  }
  if (values.seed !== undefined) {
    return await runOne(suite, values.seed, bug);
  }
  return await runSeeds(suite, values.from, values.seeds);
}

const named = (names: readonly string[]): Suite[] =>
  suites.filter(({ name }) => names.includes(name));

if (values.minutes === undefined) {
  for (const suite of named(values.suite ?? ["broker"])) {
    process.exitCode = (await main(suite)) || process.exitCode;
  }
} else {
  process.exitCode = await runSearch(values.suite ? named(values.suite) : suites, values.minutes);
}
